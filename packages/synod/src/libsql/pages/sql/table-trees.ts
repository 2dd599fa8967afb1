import { foldCase, namesIn } from '../../../sqlite/statements/sql-tokens.ts'

/** A row of `sqlite_master`, with its names in lower case. */
interface SchemaObject {
  readonly name: string
  /** For an index or a trigger, its table. Otherwise its own name. */
  readonly table: string
  /** It is 0 for a view, a trigger and a virtual table. */
  readonly root: number
  readonly sql: string
}

/** Knows which trees of one schema a statement may read, from the names in it. */
export class TableTrees {
  private readonly objects: readonly SchemaObject[]
  private readonly names: ReadonlySet<string>

  /** `rows` are those of `sqlite_master`. */
  constructor(rows: readonly Record<string, unknown>[]) {
    this.objects = rows.map(({ name, tbl_name: table, rootpage, sql }) => ({
      name: foldCase(String(name)),
      table: foldCase(String(table)),
      root: Number(rootpage),
      sql: String(sql),
    }))
    this.names = new Set(this.objects.map(({ name }) => name))
  }

  get tables(): string[] {
    return this.objects.map(({ table }) => table)
  }

  /** Returns those of the names that belong to an object of the schema. */
  objectsAmong(names: Iterable<string>): Set<string> {
    const found = new Set<string>()
    for (const name of names) if (this.names.has(name)) found.add(name)
    return found
  }

  /** Returns the root pages of the named tables and their indexes, and of those that views and the like refer to. */
  rootsFor(given: ReadonlySet<string>): number[] {
    const names = new Set(given)
    const reached = new Set<SchemaObject>()

    for (let isGrowing = true; isGrowing;) {
      const next = this.objects.filter((object) => !reached.has(object) && isNamed(object, names))
      isGrowing = next.length > 0

      for (const object of next) {
        reached.add(object)
        for (const name of this.namesBehind(object)) names.add(name)
      }
    }
    return [...reached].map(({ root }) => root).filter((root) => root > 0)
  }

  private namesBehind({ name, table, root, sql }: SchemaObject): string[] {
    if (root > 0) return [table]

    // A virtual table keeps its data in tables whose names begin with its own.
    const shadowTables = this.objects.filter((other) => other.name.startsWith(`${name}_`))
    const isVirtual = /^CREATE VIRTUAL/i.test(sql)

    const inDefinition = [...this.objectsAmong(namesIn(sql))]
    return isVirtual ? [...inDefinition, ...shadowTables.map((shadow) => shadow.name)] : inDefinition
  }
}

function isNamed({ name, table }: SchemaObject, names: ReadonlySet<string>): boolean {
  return names.has(name) || names.has(table)
}
