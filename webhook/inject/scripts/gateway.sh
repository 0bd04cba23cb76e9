# A probe that queries the Supervisor from inside the container. A pod gets it instead of an HTTP probe if its gateway
# needs a token, which an HTTP probe would show in the pod's spec, or listens where the kubelet cannot reach it.

# BusyBox would send the token to a proxy, because its wget ignores no_proxy.
unset http_proxy https_proxy

# The Supervisor's package depends on BusyBox, so an image has its wget even if that is not on the PATH.
for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done

# gateway-once.sh follows, or in the readiness probe, gateway-watch.sh.
