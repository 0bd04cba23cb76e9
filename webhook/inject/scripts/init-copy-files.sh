# The first step of init-copy.sh. The arguments are pairs of a source folder and a destination.

copied=
while [ $# -gt 0 ]; do
  # The kubelet names a volume's current folder after the time at which it wrote it. That tells the controller whether
  # the copy is outdated. A checksum would let everyone who can read the pod guess a weak password.
  cd -P "$1/..data" && copied="$copied ${1##*/}=${PWD##*/}"
  # Leave out the kubelet's own folders.
  for file in "$1"/* "$1"/.[!.]*; do
    if [ -f "$file" ]; then cp -f "$file" "$2/"; fi
  done
  shift 2
done
