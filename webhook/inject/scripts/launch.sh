# This runs at each start of the container, if the pod needs one of the steps in the other launch-* files.
#
# `hab sup run` executes the program in HAB_LAUNCH_BINARY instead of its launcher. This script takes that place, takes
# its steps, and runs `hab sup` again. So the container's command and args stay as they are.

unset HAB_LAUNCH_BINARY
__STEPS__
