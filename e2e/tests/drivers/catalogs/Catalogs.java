package org.apache.iceberg.rest;

import java.net.InetSocketAddress;
import java.net.URI;
import java.util.Map;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.RawLocalFileSystem;
import org.apache.hadoop.hive.metastore.HiveMetaStore;
import org.apache.hadoop.hive.metastore.conf.MetastoreConf;
import org.apache.hadoop.hive.metastore.security.HadoopThriftAuthBridge;
import org.apache.hadoop.hive.metastore.txn.TxnDbUtil;
import org.apache.iceberg.jdbc.JdbcCatalog;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.servlet.ServletContextHandler;
import org.eclipse.jetty.servlet.ServletHolder;

/** Iceberg's REST server and the Hive metastore: Catalogs FOLDER S3_ENDPOINT REST_PORT [HIVE_PORT]. */
public class Catalogs {
  /** The metastore only wants to see that a location is a folder, as any prefix in a bucket is. */
  public static class Folders extends RawLocalFileSystem {
    @Override public URI getUri() { return URI.create("s3://lake"); }
    @Override public Path getInitialWorkingDirectory() { return new Path("s3://lake/"); }
    @Override public boolean exists(Path path) { return true; }
    @Override public FileStatus getFileStatus(Path path) { return new FileStatus(0, true, 1, 1, 0, path); }
    @Override public FileStatus[] listStatus(Path path) { return new FileStatus[0]; }
  }

  static JdbcCatalog backend(String folder, String s3) {
    JdbcCatalog catalog = new JdbcCatalog();
    catalog.initialize("rest", Map.of("uri", "jdbc:sqlite:" + folder + "/rest.db", "warehouse", "s3://lake/rest", "clients", "1",
        "io-impl", "org.apache.iceberg.aws.s3.S3FileIO", "s3.endpoint", s3, "s3.path-style-access", "true", "jdbc.schema-version", "V1"));
    return catalog;
  }

  public static void main(String[] args) throws Throwable {
    ServletContextHandler handler = new ServletContextHandler();
    handler.addServlet(new ServletHolder(new RESTCatalogServlet(new RESTCatalogAdapter(backend(args[0], args[1])))), "/*");
    Server rest = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[2])));
    rest.setHandler(handler);
    rest.start();
    if (args.length < 4) return;

    System.setProperty("derby.stream.error.file", args[0] + "/derby.log");
    Configuration conf = MetastoreConf.newMetastoreConf();
    Map.of("javax.jdo.option.ConnectionURL", "jdbc:derby:memory:hive;create=true", "datanucleus.schema.autoCreateAll", "true",
        "metastore.schema.verification", "false", "metastore.warehouse.dir", "s3://lake/hive", "fs.s3.impl", Folders.class.getName(),
        "metastore.expression.proxy", "org.apache.hadoop.hive.metastore.DefaultPartitionExpressionProxy",
        "metastore.task.threads.always", "org.apache.hadoop.hive.metastore.events.EventCleanerTask",
        "metastore.try.direct.sql", "false", "metastore.stats.autogather", "false").forEach(conf::set);
    conf.set("metastore.disallow.incompatible.col.type.changes", "false"); // as Iceberg's manual asks
    TxnDbUtil.prepDb(conf);
    HiveMetaStore.startMetaStore(Integer.parseInt(args[3]), HadoopThriftAuthBridge.getBridge(), conf);
  }
}
