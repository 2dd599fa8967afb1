import { encodeUtf8, present, type Checksum, type SnapshotSink, type SnapshotSource } from '../../core/index.ts'
import { standaloneRules, type RulesInForce } from '../log/levels.ts'
import type { RecordingStorage, WriteRecorder } from '../runs/write-recorder.ts'
import { forEachWrite, type Writes } from '../runs/writes.ts'
import { deferringErrors } from '../deferring-errors.ts'
import type { CommandContext } from '../command-context.ts'
import { StorageFailure, type DigestSource, type Storage } from '../storage.ts'
import { checkSynchronous } from '../state-checks.ts'
import { checkValue } from '../values.ts'
import type { TableKey } from './keys.ts'
import { headerOf, TablesSource, type Trees } from './table-snapshot.ts'
import { TablesSink } from './tables-sink.ts'
import { TableView, type TableAccess } from './table-view.ts'
import { lineOfWrite, parseWrite } from './table-writes.ts'
import { Tree } from './tree.ts'
import { UndoLog } from './undo-log.ts'

/** The tables by name, as the user's code sees them. */
type Views = Readonly<Record<string, TableView>>

/** One version of a machine with tables. */
export interface TablesDefinition {
  readonly version: number
  /** The text of the user's `migrate`. */
  readonly migration: string
  /** The names of its tables. */
  readonly names: readonly string[]
  readonly apply: (state: Views, command: unknown, context: CommandContext<unknown>) => unknown
  readonly migrate: ((state: Views, previous: unknown, context: CommandContext<unknown>) => unknown) | undefined
}

/** The tables of one version. */
interface Contents {
  readonly definition: TablesDefinition
  readonly trees: Trees
  readonly views: Views
}

/**
 * One member's storage for a machine of `collections`. It keeps each table in memory as a `Tree` of _rows_, which are
 * entries in text form. The user's code gets a `TableView` of each table, which calls back `tree` and `put`.
 *
 * A change is _tentative_ until the caller keeps it with `commit`, or undoes it with `rollback`. There are two ways to
 * undo one:
 *
 * - A command writes to the trees directly, and `undoLog` collects the rows that it replaces. A rollback restores them.
 * - A migration works on copies of the trees. A rollback returns to the originals, which are in `beforeMigration`.
 *
 * With `execution: 'leader'`, only the leader runs commands, and the replicated log carries their writes. The leader's
 * state must not change before the members have agreed on those writes. So `writeRecorder` offers three steps:
 *
 * 1. `speculate` encloses a series of commands, and undoes all of them at its end, even the committed ones.
 * 2. `record` runs one command of that series, and collects its writes.
 * 3. `replay` later repeats the writes from the replicated log, on every member, including the leader.
 */
export class TableStorage implements Storage<Views, unknown, unknown, unknown>, RecordingStorage, TableAccess {
  readonly writeRecorder: WriteRecorder = {
    speculate: (work) => this.undoLog.speculate(work),
    record: (command, context, writes) => this.record(command, context, writes),
    replay: (writes) => forEachWrite(writes, (line) => this.replayWrite(line)),
    rowSum: () => this.rowSum(),
  }
  private readonly definitions: readonly TablesDefinition[]
  private readonly checksum: Checksum
  private readonly rules: RulesInForce
  private contents: Contents
  /** The contents before the tentative migration, which works on copies and needs no undo log. */
  private beforeMigration: Contents | undefined
  private readonly undoLog = new UndoLog()
  /** Collects the current command's writes for the replicated log. It is set only while `record` runs. */
  private recordedWrites: Writes | undefined
  /** True only while the user's `apply` or `migrate` runs. */
  private isWritable = false

  constructor(definitions: readonly TablesDefinition[], checksum: Checksum, rules: RulesInForce = standaloneRules) {
    this.rules = rules
    this.definitions = definitions
    this.checksum = checksum
    this.contents = this.contentsOf(present(definitions[0], 'a machine has a version'), new Map())
  }

  get state(): Views {
    return this.contents.views
  }

  tree(name: string): Tree {
    const { trees, definition } = this.contents
    const tree = trees.get(name)
    if (tree === undefined) throw new TypeError(`table ${name} does not exist in version ${definition.version}`)
    return tree
  }

  /** Replaces the row with this key, and returns the previous one. An empty string stands for no row. */
  put(name: string, key: TableKey, row: string): string {
    if (!this.isWritable) throw new TypeError(`table ${name} can be changed only inside \`apply\`: propose a command`)

    const old = this.replace(this.tree(name), key, row)
    if (old !== row) this.recordedWrites?.add(lineOfWrite({ table: name, key, row }))
    return old
  }

  /** Writes to the tree, and returns the previous row. Outside a migration, that row also goes into the undo log. */
  private replace(tree: Tree, key: TableKey, row: string): string {
    const old = tree.put(key, row)
    if (old !== row && !this.isMigrating) this.undoLog.add(tree, key, old)
    return old
  }

  private get isMigrating(): boolean {
    return this.beforeMigration !== undefined
  }

  /**
   * Whether an iteration that begins now must be stopped if it seems endless. That applies to commands and migrations,
   * once the cluster has turned on the rule `iterationLimit`. It never applies to queries.
   */
  limitsIteration(): boolean {
    return this.isWritable && this.rules.cluster.iterationLimit
  }

  apply(command: unknown, context: CommandContext<unknown>): unknown {
    const { definition, views } = this.contents
    const result = this.runWritable('apply', () => definition.apply(views, command, context))

    // The result must be storable data. If it were a table or an iterator, it would show the effects of later commands.
    if (result !== undefined) checkValue(result, 'result')
    return result
  }

  /** Like `apply`, but also adds the command's writes to `writes`. */
  private record(command: unknown, context: CommandContext<unknown>, writes: Writes): unknown {
    this.recordedWrites = writes
    try {
      return this.apply(command, context)
    } finally {
      this.recordedWrites = undefined
    }
  }

  private rowSum(): number {
    let sum = 0
    for (const tree of this.contents.trees.values()) sum = (sum + tree.sum) | 0
    return sum
  }

  /** Repeats one write that the leader has recorded. */
  private replayWrite(line: string): void {
    const { table, key, row } = parseWrite(line)

    // During a deployment, the leader's code may already declare a table that this member's code lacks. Create a tree
    // for it, so that its rows are kept. It needs no view, because this member's code never uses it.
    if (!this.contents.trees.has(table)) {
      const trees = new Map([...this.contents.trees, [table, new Tree()]])
      this.contents = { ...this.contents, trees }
    }

    this.replace(this.tree(table), key, row)
  }

  /** Tentatively runs the migration of each version after the current one, up to and including `version`. */
  migrate(version: number, context: CommandContext<unknown>): void {
    this.beforeMigration ??= this.contents
    for (const definition of this.definitions) {
      const { trees, definition: current } = this.contents
      if (definition.version <= current.version || definition.version > version) continue

      const copies = new Map([...trees].map(([name, tree]) => [name, tree.copy()]))
      const previousState = viewsOf(current, readOnly(trees))
      this.migrateTo(definition, copies, previousState, context)
    }
  }

  /** Tentatively fills the tables of the oldest version from the state of another kind of machine. */
  adopt(previous: unknown, context: CommandContext<unknown>): void {
    this.beforeMigration = this.contents
    this.migrateTo(present(this.definitions[0], 'a machine has a version'), new Map(), previous, context)
  }

  /** Switches to the tables of `definition`, and runs the user's `migrate` for it. */
  private migrateTo(
    definition: TablesDefinition,
    trees: Trees,
    previous: unknown,
    context: CommandContext<unknown>,
  ): void {
    this.contents = this.contentsOf(definition, trees)
    this.runWritable('migrate', () => definition.migrate?.(this.state, previous, context))
  }

  /** Runs the user's `apply` or `migrate`, and lets it write to the tables meanwhile. `name` is for error messages. */
  private runWritable(name: string, userCode: () => unknown): unknown {
    this.isWritable = true
    try {
      const result = userCode()
      checkSynchronous(result, name)
      return result
    } finally {
      this.isWritable = false
    }
  }

  /** Keeps the tentative change, and returns whether there was one. */
  commit(): boolean {
    const isChanged = this.undoLog.hasWrites || this.isMigrating

    this.undoLog.commit()
    this.beforeMigration = undefined
    return isChanged
  }

  rollback(): void {
    this.undoLog.rollback()
    this.contents = this.beforeMigration ?? this.contents
    this.beforeMigration = undefined
  }

  reset(version: number): void {
    this.contents = this.contentsOf(this.definitionOf(version), new Map())
  }

  /** Returns a checksum of the state, which members compare. */
  digest(): DigestSource {
    // Each tree keeps its own checksum up to date, and `headerOf` lists those as text, so hashing that text is enough.
    // A digest is computed in steps, and reports as `length` how much data it has read. This one needs a single step,
    // and reads no rows.
    const digest = { sum: this.checksum(encodeUtf8(headerOf(this.contents.trees))), length: 0 }
    return { step: () => digest }
  }

  snapshot(): SnapshotSource {
    return new TablesSource(this.contents.trees)
  }

  /** Returns a sink that replaces the tables with those of a snapshot. */
  install(version: number): SnapshotSink {
    const definition = this.definitionOf(version)
    const sink = new TablesSink((trees) => {
      const unknown = [...trees.keys()].find((name) => !definition.names.includes(name))
      if (unknown !== undefined)
        throw new StorageFailure(
          `the snapshot has entries in table ${unknown}, which version ${version} of the state machine does not ` +
            'declare. Declare it again: only a new version may remove or rename a table',
        )
      this.contents = this.contentsOf(definition, trees)
    })

    // A member expects a sink to report a damaged snapshot only from `finish`.
    return deferringErrors(sink)
  }

  close(): void {}

  private definitionOf(version: number): TablesDefinition {
    const found = this.definitions.find((definition) => definition.version === version)
    return present(found, `the machine supports version ${version}`)
  }

  /** Takes each table of the definition from `given`, or creates it empty. Any other table of `given` is dropped. */
  private contentsOf(definition: TablesDefinition, given: Trees): Contents {
    const trees = new Map(definition.names.map((name) => [name, given.get(name) ?? new Tree()]))
    return { definition, trees, views: viewsOf(definition, this) }
  }
}

function viewsOf({ names }: TablesDefinition, access: TableAccess): Views {
  return Object.freeze(Object.fromEntries(names.map((name) => [name, new TableView(name, access)])))
}

function readOnly(trees: Trees): TableAccess {
  return {
    tree: (name) => present(trees.get(name), 'each view has a tree'),
    put(name) {
      throw new TypeError(`table ${name} of the previous version is read-only: write to the first argument`)
    },
  }
}
