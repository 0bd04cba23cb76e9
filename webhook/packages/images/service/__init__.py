"""The image builder (`habitat-webhook image-builder`), which builds missing images for the controller.

The controller posts an `ImageRequest` (`request`) over HTTP, and repeats it to poll for the result. `jobs` queues each
image once and remembers the result. `worker` authorizes the request, builds the image, and pushes it. `server` accepts
the requests, and `run` connects these parts.

The image builder has no critical priority. The kubelet does not evict critical pods, so its full cache would evict
other pods.
"""
