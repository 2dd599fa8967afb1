import { encodeUtf8, present, type Checksum, type Logger } from '../../core/index.ts'
import type { SnapshotSink, SnapshotSource } from '../../core/index.ts'
import { standaloneRules, type RulesInForce } from '../log/levels.ts'
import type { RecordingStorage, WriteRecorder } from '../runs/write-recorder.ts'
import { forEachWrite, type Writes } from '../runs/writes.ts'
import { deferringErrors } from '../values/deferring-errors.ts'
import type { CommandContext } from '../contract/command-context.ts'
import type { DigestSource, Storage, StorageOptions } from '../contract/storage.ts'
import { checkSynchronous } from '../values/state-checks.ts'
import { checkValue } from '../values/values.ts'
import { ChangedRows } from './changed-rows.ts'
import type { TableKey } from './keys.ts'
import { TableDraft } from './table-draft.ts'
import { headerOf, TablesSource, type Trees } from './table-snapshot.ts'
import { TablesSink } from './tables-sink.ts'
import { TableView, type TableAccess } from './table-view.ts'
import { parseWrite } from './table-writes.ts'
import { Tree, type TreeState } from './tree.ts'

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
  /** The declared tables, and any undeclared ones. */
  readonly trees: Trees
  readonly views: Views
}

/** The committed state at one moment. `states` has that of each tree, in the order of `contents.trees`. */
interface Capture {
  readonly contents: Contents
  readonly states: readonly TreeState[]
}

/**
 * One member's storage for a machine of `collections`. It keeps each table in memory as a `Tree` of _rows_, which are
 * entries in text form. The user's code gets a `TableView` of each table, which calls back `tree` and `put`.
 *
 * A change is _tentative_ until the caller keeps it with `commit`, or undoes it with `rollback`. There are two ways to
 * undo one:
 *
 * - A command replaces the `current` state of a tree. A rollback returns to its `committed` state.
 * - A migration works on copies of the trees. A rollback returns to the originals, which are in `beforeMigration`.
 *
 * When the leader makes a run, its state must not change before the members have agreed on the run's writes. So it
 * records them in a `TableDraft`, and the other members later replay them from the log.
 *
 * A deployment may add or remove a table without a new version, so the state can have tables that this member's code
 * does not declare. An _undeclared_ table has a tree but no view. It is part of digests and snapshots like any other,
 * so that members with different code have the same state. Only a migration drops it.
 */
export class TableStorage implements Storage<Views, unknown, unknown, unknown>, RecordingStorage, TableAccess {
  readonly writeRecorder: WriteRecorder = {
    openDraft: () => new TableDraft({ capture: () => this.capture(), restore: (capture) => this.restore(capture) }),
    record: (command, context, writes) => this.record(command, context, writes),
    replay: (writes) => forEachWrite(writes, (line) => this.replayWrite(line)),
    rowSum: () => this.rowSum(),
  }
  private readonly definitions: readonly TablesDefinition[]
  private readonly checksum: Checksum
  private readonly rules: RulesInForce
  private readonly log: Logger | undefined
  /** The undeclared tables of which the log has warned. */
  private readonly reportedTables = new Set<string>()
  private contents: Contents
  /** The contents before the tentative migration, which works on copies. */
  private beforeMigration: Contents | undefined
  /** Collects the current command's writes for the replicated log. It is set only while `record` runs. */
  private changedRows: ChangedRows | undefined
  /** True only while the user's `apply` or `migrate` runs. */
  private isWritable = false

  constructor(definitions: readonly TablesDefinition[], { checksum, rules = standaloneRules, log }: StorageOptions) {
    this.log = log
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

    const tree = this.tree(name)
    const { old, next } = tree.prepare(key, row)
    if (old === row) return old

    // Any call may overflow the stack, and the command may catch that and continue. The table and the recorded writes
    // must still agree then, so only an assignment follows the recording.
    this.changedRows?.note({ table: name, key, row }, old)
    tree.current = next
    return old
  }

  /**
   * Whether an iteration that begins now must be stopped if it seems endless. That applies to commands and migrations,
   * once the cluster has turned on the rule `iterationLimit`. It never applies to queries.
   */
  limitsIteration(): boolean {
    return this.isWritable && this.rules.cluster.iterationLimit
  }

  takesTextForTrue(): boolean {
    return this.isWritable && !this.rules.cluster.reverseAsText
  }

  apply(command: unknown, context: CommandContext<unknown>): unknown {
    const { definition, views } = this.contents
    const result = this.runWritable('apply', () => definition.apply(views, command, context))

    // The result must be storable data. If it were a table or an iterator, it would show the effects of later commands.
    if (result !== undefined) checkValue(result, 'result')
    return result
  }

  private capture(): Capture {
    const { contents } = this

    // This runs for every command, and a loop is several times as fast as `Array.from`.
    const states: TreeState[] = []
    for (const tree of contents.trees.values()) states.push(tree.committed)
    return { contents, states }
  }

  /** This also drops a tentative change, and the trees that a replay has created for undeclared tables since. */
  private restore({ contents, states }: Capture): void {
    this.contents = contents

    let at = 0
    for (const tree of contents.trees.values()) {
      tree.committed = states[at++] as TreeState
      tree.current = tree.committed
    }
  }

  /** Like `apply`, but also adds the rows that the command has changed to `writes`. */
  private record(command: unknown, context: CommandContext<unknown>, writes: Writes): unknown {
    const changedRows = new ChangedRows(writes)

    this.changedRows = changedRows
    try {
      const result = this.apply(command, context)
      changedRows.finish()
      return result
    } finally {
      this.changedRows = undefined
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
    if (!this.contents.trees.has(table)) this.keepUndeclared(table, new Tree())

    const tree = this.tree(table)
    tree.current = tree.prepare(key, row).next
  }

  private keepUndeclared(name: string, tree: Tree): void {
    const { trees, definition } = this.contents
    this.contents = { ...this.contents, trees: new Map([...trees, [name, tree]]) }

    if (this.reportedTables.has(name)) return
    this.reportedTables.add(name)
    this.log?.warn(
      `the state has entries in table ${name}, which this member's code does not declare in version ` +
        `${definition.version}. They are kept until the cluster switches to a version without that table`,
    )
  }

  /** Tentatively runs the migration of each version after the current one, up to and including `version`. */
  migrate(version: number, context: CommandContext<unknown>): void {
    this.beforeMigration ??= this.contents
    for (const definition of this.definitions) {
      const { trees, definition: current } = this.contents
      if (definition.version <= current.version || definition.version > version) continue

      const copies = new Map([...trees].map(([name, tree]) => [name, new Tree(tree.current)]))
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
    let isChanged = this.beforeMigration !== undefined
    for (const tree of this.contents.trees.values()) {
      isChanged ||= tree.current !== tree.committed
      tree.committed = tree.current
    }

    this.beforeMigration = undefined
    return isChanged
  }

  rollback(): void {
    this.contents = this.beforeMigration ?? this.contents
    this.beforeMigration = undefined
    for (const tree of this.contents.trees.values()) tree.current = tree.committed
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
    const sink = new TablesSink(
      () => new Tree(),
      (trees) => {
        this.contents = this.contentsOf(definition, trees)
        for (const [name, tree] of trees) if (!definition.names.includes(name)) this.keepUndeclared(name, tree)
      },
    )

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
