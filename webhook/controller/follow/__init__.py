"""Update the images of workloads when a release is promoted to the channel that they follow."""
