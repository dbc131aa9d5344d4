package org.apache.iceberg.rest;

import java.util.*;
import org.apache.iceberg.*;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.data.*;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.deletes.PositionDelete;
import org.apache.iceberg.expressions.Expressions;
import org.apache.iceberg.io.OutputFileFactory;
import org.apache.iceberg.types.Types;

/**
 * Iceberg's own library writes delete files, which pyiceberg cannot, and reads: Deletes FOLDER S3_ENDPOINT SEED TABLE... changes each
 * table of the database d at random, or only reads it when it is there, and prints a line of its rows.
 */
public class Deletes {
  static Random random;
  static long ids;

  static Record row(Table t) {
    Record row = GenericRecord.create(t.schema());
    row.set(0, ids++);
    row.set(1, random.nextInt(4) == 0 ? null : random.nextInt(2));
    row.set(2, random.nextInt(4) == 0 ? null : "s" + random.nextInt(4));
    return row;
  }

  /** One commit with all three kinds of files: its positions hold for its own rows, its equalities do not. */
  static void change(Table t, List<DataFile> files) throws Exception {
    var names = OutputFileFactory.builderFor(t, 0, 0).build();
    int[] by = new int[][] {{3}, {2, 3}, {1}}[random.nextInt(3)];
    Schema compared = new Schema(Arrays.stream(by).mapToObj(t.schema()::findField).toList());
    var writers = new GenericAppenderFactory(t.schema(), t.spec(), by, compared, null);
    Record first = row(t), gone = GenericRecord.create(compared);
    PartitionKey key = new PartitionKey(t.spec(), t.schema());
    key.partition(first);
    var data = writers.newDataWriter(names.newOutputFile(), FileFormat.PARQUET, key);
    for (int i = 0; i < 12; i++) data.write(row(t).copy(Collections.singletonMap("k", first.get(1))));
    data.close();
    files.add(data.toDataFile());
    first.set(0, ids - random.nextInt(40));
    compared.columns().forEach(c -> gone.setField(c.name(), first.getField(c.name())));
    var equal = writers.newEqDeleteWriter(names.newOutputFile(), FileFormat.PARQUET, key);
    equal.write(gone);
    equal.close();
    DataFile of = files.get(random.nextInt(files.size()));
    var positions = new GenericAppenderFactory(t.schema(), t.specs().get(of.specId()))
        .newPosDeleteWriter(names.newOutputFile(), FileFormat.PARQUET, of.partition());
    files.stream().filter(f -> f.specId() == of.specId() && f.partition().equals(of.partition())).map(f -> f.path().toString()).sorted()
        .forEach(path -> positions.write(PositionDelete.<Record>create().set(path, random.nextInt(12), null)));
    positions.close();
    t.newRowDelta().addRows(data.toDataFile()).addDeletes(equal.toDeleteFile()).addDeletes(positions.toDeleteFile()).commit();
  }

  static Table fill(Table t) throws Exception {
    List<DataFile> files = new ArrayList<>();
    for (int i = 0; i < 7; i++) {
      if (random.nextInt(3) == 0 && t.spec().isPartitioned()) t.updateSpec().removeField(t.spec().fields().get(0).name()).commit();
      else if (random.nextBoolean() && t.spec().isUnpartitioned())
        t.updateSpec().addField(random.nextBoolean() ? Expressions.ref("k") : Expressions.bucket("k", 3)).commit();
      if (i == 3) t.updateSchema().renameColumn("old", "s").commit();
      if (i == 5) t.rewriteManifests().clusterBy(f -> 0).commit();
      change(t, files);
    }
    return t;
  }

  public static void main(String[] args) throws Exception {
    var catalog = Catalogs.backend(args[0], args[1]);
    random = new Random(Long.parseLong(args[2]));
    Schema schema = new Schema(Types.NestedField.required(1, "id", Types.LongType.get()),
        Types.NestedField.optional(2, "k", Types.IntegerType.get()), Types.NestedField.optional(3, "old", Types.StringType.get()));
    for (String name : Arrays.copyOfRange(args, 3, args.length)) {
      TableIdentifier id = TableIdentifier.of("d", name);
      List<List<Object>> rows = new ArrayList<>();
      for (Record row : IcebergGenerics.read(catalog.tableExists(id) ? catalog.loadTable(id) : fill(catalog.createTable(id, schema))).build())
        rows.add(Arrays.asList(row.get(0), row.get(1), row.get(2)));
      System.out.println("rows " + RESTObjectMapper.mapper().writeValueAsString(rows));
    }
    System.exit(0);
  }
}
