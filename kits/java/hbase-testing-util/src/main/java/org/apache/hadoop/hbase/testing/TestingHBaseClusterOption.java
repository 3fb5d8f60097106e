package org.apache.hadoop.hbase.testing;

import io.cellardb.testing.hbase.Unsupported;
import java.util.List;
import org.apache.hadoop.conf.Configuration;

/**
 * The shape of a mini cluster, with the signatures of HBase's class of this name. Cellar accepts
 * any shape and runs one server.
 */
public final class TestingHBaseClusterOption {
  private final Configuration conf;
  private final int numMasters;
  private final int numAlwaysStandByMasters;
  private final int numRegionServers;
  private final List<Integer> rsPorts;
  private final int numDataNodes;
  private final String[] dataNodeHosts;
  private final int numZkServers;
  private final boolean createRootDir;
  private final boolean createWALDir;

  private TestingHBaseClusterOption(Builder builder) {
    conf = builder.conf;
    numMasters = builder.numMasters;
    numAlwaysStandByMasters = builder.numAlwaysStandByMasters;
    numRegionServers = builder.numRegionServers;
    rsPorts = builder.rsPorts;
    numDataNodes = builder.numDataNodes;
    dataNodeHosts = builder.dataNodeHosts;
    numZkServers = builder.numZkServers;
    createRootDir = builder.createRootDir;
    createWALDir = builder.createWALDir;
  }

  public static Builder builder() {
    return new Builder();
  }

  public Configuration conf() {
    return conf;
  }

  public int getNumMasters() {
    return numMasters;
  }

  public int getNumAlwaysStandByMasters() {
    return numAlwaysStandByMasters;
  }

  public int getNumRegionServers() {
    return numRegionServers;
  }

  public List<Integer> getRsPorts() {
    return rsPorts;
  }

  public int getNumDataNodes() {
    return numDataNodes;
  }

  public String[] getDataNodeHosts() {
    return dataNodeHosts;
  }

  public int getNumZkServers() {
    return numZkServers;
  }

  public boolean isCreateRootDir() {
    return createRootDir;
  }

  public boolean isCreateWALDir() {
    return createWALDir;
  }

  /** Collects the options. */
  public static final class Builder {
    private Configuration conf;
    private int numMasters = 1;
    private int numAlwaysStandByMasters;
    private int numRegionServers = 1;
    private List<Integer> rsPorts;
    private int numDataNodes = 1;
    private String[] dataNodeHosts;
    private int numZkServers = 1;
    private boolean createRootDir;
    private boolean createWALDir;

    private Builder() {}

    public Builder conf(Configuration value) {
      conf = value;
      return this;
    }

    public Builder numMasters(int value) {
      numMasters = value;
      return this;
    }

    public Builder numAlwaysStandByMasters(int value) {
      numAlwaysStandByMasters = value;
      return this;
    }

    public Builder numRegionServers(int value) {
      numRegionServers = value;
      return this;
    }

    public Builder rsPorts(List<Integer> value) {
      rsPorts = value;
      return this;
    }

    public Builder numDataNodes(int value) {
      numDataNodes = value;
      return this;
    }

    public Builder dataNodeHosts(String[] value) {
      dataNodeHosts = value;
      return this;
    }

    public Builder numZkServers(int value) {
      numZkServers = value;
      return this;
    }

    public Builder createRootDir(boolean value) {
      createRootDir = value;
      return this;
    }

    public Builder createWALDir(boolean value) {
      createWALDir = value;
      return this;
    }

    public Builder useExternalDfs(String uri) {
      throw Unsupported.because(
          "useExternalDfs", "Cellar keeps the store in memory", "remove the call");
    }

    public Builder useExternalZooKeeper(String address) {
      throw Unsupported.zooKeeper("useExternalZooKeeper");
    }

    public TestingHBaseClusterOption build() {
      return new TestingHBaseClusterOption(this);
    }
  }
}
