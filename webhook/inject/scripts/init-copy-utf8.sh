# A step of init-copy.sh, after it has copied a user.toml. The Supervisor would ignore a file that is not UTF-8, and
# serve with its defaults. So the pod fails instead, which stops the rollout. Without `grep`, the step passes.

# The pattern matches a line of valid characters. printf turns its octal escapes into bytes.
# shellcheck disable=SC2006 # Backticks cannot be mistaken for the kubelet's $(VARIABLE).
if LC_ALL=C grep -Eqv "`printf '__PATTERN__'`" __PATH__; then
  report '__MESSAGE__'
  exit 1
fi
