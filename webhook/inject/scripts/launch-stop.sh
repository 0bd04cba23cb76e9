# The end of launch.sh in a container whose preStop hook cannot stop the service: it has a hook of its own, or is a native
# sidecar. The script stays the container's main process, and runs STOP (pre-stop.sh) before it passes SIGTERM on.
# LAUNCH is launch-hab.sh.

for file in PID EXIT_CODE; do true 2>/dev/null >/hab/launcher/$file; done
signal() { launcher=; read -r launcher </hab/launcher/PID; kill -$1 "$launcher"; } 2>/dev/null
finish() { code=; read -r code </hab/launcher/EXIT_CODE; exit ${code:-1}; }
stop() (
__STOP__
)
launch() (
__LAUNCH__
)

# The launcher reacts to these signals (components/core/src/os/signals/unix.rs). VTALRM says that it has ended.
trap 'stop; signal TERM || exit 0' TERM INT
trap 'signal HUP' HUP
trap finish VTALRM

# A shell runs no trap while it waits for a command. But after `&`, the service would inherit that SIGINT and SIGQUIT are
# ignored, and BusyBox cannot undo that. So the launcher's subshell detaches itself, by killing its parent. It has to
# survive a wrapper such as dumb-init, which signals the whole process group.
detach() (
  read -r parent _ </proc/self/stat
  (
    trap : HUP INT QUIT ALRM TERM USR1 USR2
    kill -KILL $parent
    launch "$@" 2>&3 3>&-
    echo $? >/hab/launcher/EXIT_CODE
    kill -VTALRM $$
  )
  exit
)
{ detach "$@"; } 3>&2 2>/dev/null

# The launcher ignores these.
trap '' QUIT ALRM USR1 USR2
for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
# A wrapper may wait for the end of our output, so `sleep` must not hold that.
while :; do sleep 86400 >/dev/null 2>&1 & until wait; do :; done; done
