# This surrounds the steps of init-copy.sh with `habitat.sh/config-update: rollout`. The kubelet runs init containers
# again after a reboot of the node. The pod must keep its configuration then, so a later run only repeats the report.

if [ -e __FOLDER__/.copied ]; then
  read -r copied <__FOLDER__/.copied || :
else
  __STEPS__
  echo "$copied" >__FOLDER__/.copied
fi
