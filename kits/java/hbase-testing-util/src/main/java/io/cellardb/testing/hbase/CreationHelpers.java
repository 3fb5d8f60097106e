package io.cellardb.testing.hbase;

import java.io.IOException;
import java.util.function.UnaryOperator;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.HConstants;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptor;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.regionserver.BloomType;
import org.apache.hadoop.hbase.util.Bytes;

/**
 * The methods of the utilities of HBase 2 and 3 that create tables. As in HBase, the overloads
 * without a count of versions make families without a Bloom filter.
 */
public abstract class CreationHelpers extends RowHelpers {
  protected CreationHelpers(Configuration conf) {
    super(conf);
  }

  public Table createTable(TableName name, String family) throws IOException {
    return createTable(name, Bytes.toBytes(family));
  }

  public Table createTable(TableName name, String[] families) throws IOException {
    return createTable(name, Bytes.toByteArrays(families));
  }

  public Table createTable(TableName name, byte[] family) throws IOException {
    return createTable(name, new byte[][] {family});
  }

  public Table createTable(TableName name, byte[][] families) throws IOException {
    return createTable(name, families, (byte[][]) null);
  }

  public Table createTable(TableName name, byte[][] families, byte[][] splitKeys)
      throws IOException {
    return createTable(name, families, splitKeys, 1);
  }

  public Table createTable(TableName name, byte[][] families, byte[][] splitKeys, int replicas)
      throws IOException {
    return createTable(name, families, splitKeys, replicas, conf);
  }

  public Table createTable(
      TableName name, byte[][] families, byte[][] splitKeys, int replicas, Configuration unused)
      throws IOException {
    TableDescriptor table =
        TableDescriptorBuilder.newBuilder(name).setRegionReplication(replicas).build();
    return createTable(table, families, splitKeys, unused);
  }

  public Table createTable(TableDescriptor table, byte[][] families, Configuration unused)
      throws IOException {
    return createTable(table, families, null, unused);
  }

  public Table createTable(
      TableDescriptor table, byte[][] families, byte[][] splitKeys, Configuration unused)
      throws IOException {
    return createTable(
        table, families, splitKeys, BloomType.NONE, HConstants.DEFAULT_BLOCKSIZE, unused);
  }

  public Table createTable(
      TableDescriptor table,
      byte[][] families,
      byte[][] splitKeys,
      BloomType bloom,
      int blockSize,
      Configuration unused)
      throws IOException {
    return createTable(
        withFamilies(
            table, families, family -> family.setBloomFilterType(bloom).setBlocksize(blockSize)),
        splitKeys);
  }

  public Table createTable(TableName name, byte[] family, byte[][] splitKeys) throws IOException {
    return createTable(describe(name, new byte[][] {family}, UnaryOperator.identity()), splitKeys);
  }

  public Table createTable(TableName name, byte[] family, int versions) throws IOException {
    return createTable(name, new byte[][] {family}, versions);
  }

  public Table createTable(TableName name, byte[][] families, int versions) throws IOException {
    return createTable(name, families, versions, (byte[][]) null);
  }

  public Table createTable(TableName name, byte[][] families, int versions, byte[][] splitKeys)
      throws IOException {
    return createTable(describe(name, families, versions), splitKeys);
  }

  public Table createTable(TableName name, byte[][] families, int versions, int blockSize)
      throws IOException {
    return createTable(
        describe(name, families, family -> family.setMaxVersions(versions).setBlocksize(blockSize)),
        null);
  }

  public Table createTable(TableName name, byte[][] families, int[] versions) throws IOException {
    TableDescriptorBuilder table = TableDescriptorBuilder.newBuilder(name);
    for (int i = 0; i < families.length; i++) {
      table.setColumnFamily(
          ColumnFamilyDescriptorBuilder.newBuilder(families[i])
              .setMaxVersions(versions[i])
              .build());
    }
    return createTable(table.build(), null);
  }

  public Table createTable(
      TableName name, byte[][] families, int versions, byte[] startKey, byte[] endKey, int regions)
      throws IOException {
    getAdmin().createTable(describe(name, families, versions), startKey, endKey, regions);
    return getConnection().getTable(name);
  }

  /** Creates the table, with one region if {@code splitKeys} is null, and returns it. */
  public Table createTable(TableDescriptor table, byte[][] splitKeys) throws IOException {
    if (splitKeys == null) {
      getAdmin().createTable(table);
    } else {
      getAdmin().createTable(table, splitKeys);
    }
    return getConnection().getTable(table.getTableName());
  }

  public Table createMultiRegionTable(TableName name, byte[] family) throws IOException {
    return createTable(name, family, KEYS_FOR_HBA_CREATE_TABLE);
  }

  public Table createMultiRegionTable(TableName name, byte[][] families) throws IOException {
    return createTable(name, families, KEYS_FOR_HBA_CREATE_TABLE);
  }

  public Table createMultiRegionTable(TableName name, byte[][] families, int versions)
      throws IOException {
    return createTable(name, families, versions, KEYS_FOR_HBA_CREATE_TABLE);
  }

  public Table createMultiRegionTable(TableName name, int replicas, byte[][] families)
      throws IOException {
    return createTable(name, families, KEYS_FOR_HBA_CREATE_TABLE, replicas);
  }

  public Table createMultiRegionTable(TableName name, byte[] family, int regions)
      throws IOException {
    return createTable(name, new byte[][] {family}, evenSplitKeys(name, regions));
  }

  /** Returns a descriptor with the families {@link #COLUMNS}, which keep three versions. */
  protected static TableDescriptor describe(TableName name) {
    return describe(name, COLUMNS, family -> family.setMaxVersions(3).setBlockCacheEnabled(false));
  }

  protected static TableDescriptor describe(TableName name, byte[][] families, int versions) {
    return describe(name, families, family -> family.setMaxVersions(versions));
  }

  private static TableDescriptor describe(
      TableName name, byte[][] families, UnaryOperator<ColumnFamilyDescriptorBuilder> options) {
    return withFamilies(TableDescriptorBuilder.newBuilder(name).build(), families, options);
  }

  private static TableDescriptor withFamilies(
      TableDescriptor table,
      byte[][] families,
      UnaryOperator<ColumnFamilyDescriptorBuilder> options) {
    TableDescriptorBuilder builder = TableDescriptorBuilder.newBuilder(table);
    for (byte[] family : families) {
      builder.setColumnFamily(
          options.apply(ColumnFamilyDescriptorBuilder.newBuilder(family)).build());
    }
    return builder.build();
  }
}
