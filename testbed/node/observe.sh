# The start of a `run` hook. It prints what the service finds, and then leaves behind what services leave.
svc=/hab/svc/web

# The service may not be able to list its own folders, and the Supervisor renders its hooks and configuration anew.
find /hab/svc /tmp -path "$svc/data/*" -prune -o -exec stat -c 'fact %n %A' {} + 2>/dev/null
find $svc/var $svc/static /tmp -type f -exec md5sum {} + 2>/dev/null | awk '{ print "fact " $2 ":content " $1 }'
echo start >>$svc/var/starts
echo "fact starts-in-var $(wc -l <$svc/var/starts)"
echo start >>$svc/data/starts
echo "fact starts $(wc -l <$svc/data/starts)"

for folder in $svc/var /tmp; do
  echo $$ >$folder/left.pid
  mkdir -p $folder/left/data && touch $folder/left/data/file && chmod 555 $folder/left/data
done
[ ! -e $svc/var/installed ] || echo changed >>$svc/var/installed
rm -f $svc/static/installed
