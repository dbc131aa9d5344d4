version: 2
models:
  - name: portable
    description: A view
    columns: [{name: amount, description: The clerk's sum}]
  - name: copied
    description: A table
    columns: [{name: amount, description: The clerk's sum}, {name: months, description: Boundaries}]
