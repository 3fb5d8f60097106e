# Gives the harness in src/suite the names that HBase 3's own tests use for their helpers.
s/(HBase(ZK)?TestingUtil)ity/\1/g
s/([^A-Za-z])HBaseCluster([^A-Za-z])/\1HBaseClusterInterface\2/g
s/([^A-Za-z])MiniHBaseCluster/\1SingleProcessHBaseCluster/g
s/StartMiniClusterOption/StartTestingClusterOption/g
s/MiniClusterRule/MiniClusterExtension/g
