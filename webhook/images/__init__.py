"""Turn packages into image layers, and write or push the image."""
