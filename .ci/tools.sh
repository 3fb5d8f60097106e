# Sourced by steps.sh: installs the programs that a step needs.
KERBEROS=(krb5-kdc krb5-admin-server krb5-user libkrb5-dev g++ make)
CEPH=(radosgw ceph-mon ceph-osd)

can_install_packages() { [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; }

# debian_packages PACKAGE…: installs them, unless they are there or this user may not.
debian_packages() {
  if can_install_packages && ! dpkg -s "$@" >/dev/null 2>&1; then
    # A step in the background may be installing too.
    run 900 flock "$scratch/apt" env DEBIAN_FRONTEND=noninteractive \
      sh -c "apt-get update -qq && apt-get install -y -qq --no-install-recommends $*"
  fi
}

# has PROGRAM…: fails, and sets `missing`, unless all are installed.
has() {
  for missing; do PATH=$PATH:/usr/sbin command -v "$missing" >/dev/null || return 1; done
}

# Installs the JDK that test/support/java17.sh selects, and fails as `has` does.
has_java() {
  [ -n "${JAVA_17_HOME:-}" ] || debian_packages openjdk-17-jdk-headless
  has java mvn
}

# has_tools STEP: installs what it can of the step's tools, and fails as `has` does.
has_tools() {
  case $1 in
    # As root, these tests also run on images of exFAT, XFS and btrfs.
    process | long)
      debian_packages exfat-fuse exfatprogs xfsprogs btrfs-progs
      ! can_install_packages || has mkfs.exfat mount.exfat-fuse mkfs.xfs mkfs.btrfs
      ;;
    buckets | busy-deploys) has micromamba ;;
    deploys) has micromamba && { debian_packages "${CEPH[@]}"; has "${CEPH[@]}"; } ;;
    secure-cluster) has_java && { debian_packages "${KERBEROS[@]}"; has krb5kdc kinit g++; } ;;
    console) has chromium-browser || has "${CHROMIUM:-chromium}" || { debian_packages chromium fonts-dejavu-core; has chromium; } ;;
    windows) wine --version 2>/dev/null | grep -q '^wine-[1-9][0-9]' || { debian_packages debootstrap bubblewrap; has debootstrap bwrap; } ;;
    metrics)
      if can_install_packages && ! has "${PROMTOOL:-promtool}"; then
        # Only unpacked: installing the package would start a Prometheus server.
        run 300 flock "$scratch/apt" sh -c "cd '$scratch' && apt-get update -qq && apt-get download -qq prometheus && dpkg -x prometheus_*.deb ."
        export PROMTOOL=$scratch/usr/bin/promtool
      fi
      has "${PROMTOOL:-promtool}"
      ;;
    recipes | linearizable) has go ;;
    kit-clients) has_java && has python3 micromamba ;;
    clients | kits | flink-cluster) has_java && has python3 ;;
    hbase* | diff | hfiles | snapshot-export | flink* | cluster* | java-examples) has_java ;;
  esac
}
