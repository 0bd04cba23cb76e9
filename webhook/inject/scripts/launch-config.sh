# A step of launch.sh, for a pod with habitat.sh/config-from-env. The variable HAB_<SERVICE>, from which the Supervisor
# reads settings, arrives as a template. launch-config.awk fills in the values of the container's other variables.
#
# Simpler ways fail. With the kubelet's $(NAME) inside TOML, a value can end its string and set other keys, and a
# missing variable arrives as literal text. An init container does not see the values of a later restart.

# The shell assigns no variable of its own, which could overwrite one of the container's.
__CONFIG__=$(LC_ALL=C awk '
__PROGRAM__') || exit __EXIT_CODE__
