"""Build the manual as a static site with Zensical (`make site`)."""
