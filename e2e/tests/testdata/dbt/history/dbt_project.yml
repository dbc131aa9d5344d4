name: history
version: '1.0'
profile: shop
models:
  +persist_docs: {relation: true, columns: true}
  +grants: {select: ["{{ var('reader') }}", "role:clerks"]}
