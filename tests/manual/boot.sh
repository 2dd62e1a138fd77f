# PID 1 of a fresh machine: it enters the machine's root directory and becomes systemd.
# Arguments: the host name, the root, the control group, the lab's directory of this machine, names of the shared disk.
name=$1 root=$2 group=$3 hardware=$4
shift 4
read -r _
echo "$name" >/proc/sys/kernel/hostname
case $name in arbiter*) gateway=10.0.9.254 ;; *) gateway=10.0.0.254 ;; esac
ip route add default via $gateway
mkdir -p "$group"
echo 0 >"$group/cgroup.procs"
mount --rbind "$root" "$root"
cd "$root"

# The kernel is shared. Only the settings of the machine's own network may change.
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount --bind /proc/sys/net proc/sys/net
[ ! -e proc/sysrq-trigger ] || mount --bind -o ro proc/sysrq-trigger proc/sysrq-trigger
mount -t sysfs -o ro sysfs sys
mount -t tmpfs -o mode=755 tmpfs run

mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 devpts dev/pts
ln -s pts/ptmx dev/ptmx
if [ -e "$hardware/shared" ]; then
  device=$(readlink "$hardware/shared")
  cp -a "$device" dev
  for path; do
    mkdir -p ".${path%/*}"
    ln -s "$device" ".$path"
  done
fi
if [ -e "$hardware/watchdog" ]; then
  : >dev/watchdog
  mount --bind "$hardware/watchdog" dev/watchdog
fi

pivot_root . mnt
umount --lazy /mnt
mount --make-rshared /
echo booted
exec unshare --cgroup sh -ec '
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  exec setpriv --bounding-set=-sys_time,-sys_module env -i container=hamgr-lab \
    /lib/systemd/systemd --system --unit=multi-user.target --show-status=no' </dev/null >&2
