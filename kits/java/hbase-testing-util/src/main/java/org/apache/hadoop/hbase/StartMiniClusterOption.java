package org.apache.hadoop.hbase;

import io.cellardb.testing.hbase.Unsupported;
import java.util.List;
import org.apache.hadoop.hbase.master.HMaster;
import org.apache.hadoop.hbase.regionserver.HRegionServer;

/**
 * The shape of a mini cluster, with the signatures of HBase's class of this name. Cellar accepts
 * any shape and runs one server.
 */
public final class StartMiniClusterOption {
  private final int numMasters;
  private final int numAlwaysStandByMasters;
  private final int numRegionServers;
  private final List<Integer> rsPorts;
  private final int numDataNodes;
  private final String[] dataNodeHosts;
  private final int numZkServers;
  private final boolean createRootDir;
  private final boolean createWALDir;

  private StartMiniClusterOption(Builder builder) {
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

    public Builder numWorkers(int count) {
      return numRegionServers(count).numDataNodes(count);
    }

    public Builder masterClass(Class<? extends HMaster> type) {
      return refuseClass("masterClass", type);
    }

    public Builder rsClass(Class<? extends HRegionServer> type) {
      return refuseClass("rsClass", type);
    }

    private Builder refuseClass(String call, Class<?> type) {
      if (type != null) {
        throw Unsupported.internals(call);
      }
      return this;
    }

    public StartMiniClusterOption build() {
      return new StartMiniClusterOption(this);
    }
  }
}
