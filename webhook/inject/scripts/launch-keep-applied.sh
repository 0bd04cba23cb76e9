# A step of launch.sh, for a pod with habitat.sh/wait-for-ring. As with launch-new-member.sh, a restarted container is a
# new member. But it keeps the applied configuration and the uploaded files, because no other member may have them.

[ "$HAB_PERSIST_LOOP_PERIOD_SECS" ] || export HAB_PERSIST_LOOP_PERIOD_SECS=__SAVE_SECONDS__
(
  for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
  memory=/dev/shm/habitat-sup
  mkdir -m 700 $memory
  mkdir -p /hab/sup/default && cd /hab/sup/default || exit
__LINK__
  # The file begins with its version, 2, and eight lengths of 8 bytes: those of this header, and of the members, services,
  # configurations, files, and three later sections (components/butterfly/src/rumor/dat_file.rs).
  only_applied() {
    # shellcheck disable=SC2046 # one word for each number
    set -- "$1" $(od -An -N1 -tu1 "$1") $(od -An -v -j9 -N32 -tu8 "$1")
    [ "$2" = 2 ] && [ $(($5 + $6)) -gt 0 ] && head -c 9 "$1" && head -c 16 /dev/zero && head -c 41 "$1" | tail -c 16 &&
      head -c 24 /dev/zero && tail -c +$((66 + $3 + $4)) "$1"
  }

  id=
  for file in data/*.rst; do (only_applied "$file") >data/applied && id=$(tr -d - </proc/sys/kernel/random/uuid) && break; done
  rm -f MEMBER_ID data/*.rst data/INCARNATION
  [ "$id" ] && printf %s "$id" >MEMBER_ID && mv data/applied "data/$id.rst"
) 2>/dev/null
