/**
 * Adapts the simplest kind of machine, whose `apply` returns a new immutable state, to the `Storage` interface that
 * `MachineState` drives. `PlainMachine` lists the versions of the user's code, and `PlainStorage` holds one member's
 * state.
 *
 * @module
 */
import { Malformed, present, type Checksum, type SnapshotSink, type SnapshotSource } from '../core/index.ts'
import { contentOf } from './digests/content.ts'
import { DigestWork } from './digests/digests.ts'
import { freeze } from './freeze.ts'
import type { Handlers } from './handlers.ts'
import { standaloneRules, type RulesInForce } from './log/levels.ts'
import { Reply, type Machine } from './machine.ts'
import { PieceSink, PieceSource } from './pieces.ts'
import { canonicalText, isPlainAfter, plainText } from './plain-value.ts'
import { deferringErrors } from './snapshot.ts'
import { checkResult, checkSynchronous, seal, shapeOf, type Shape } from './state-checks.ts'
import type { CommandContext, DigestSource, Storage, StorageMachine, StorageOptions } from './storage.ts'

/** The kind of a `Machine`, and of a result of `versioned`. */
export const plainKind = 'plain'

/** One version of a machine whose state is an immutable value. Version 0 is a `Machine`, and gets no context. */
export interface Definition extends Omit<Machine<unknown, unknown, unknown>, 'apply'> {
  readonly version: number
  /** The text of the user's `apply` and `migrate`. */
  readonly source: string
  /** The text of the user's `migrate`, which members compare before they switch. */
  readonly migration: string
  apply(state: unknown, command: unknown, context: CommandContext<unknown>): unknown
  /** Converts the state of the previous version. Without it, the state stays as it is. */
  migrate?(state: unknown, context: CommandContext<unknown>): unknown
}

/** The versions of a machine whose state is an immutable value, oldest first. */
export class PlainMachine implements StorageMachine<unknown, unknown, unknown, unknown> {
  readonly definitions: readonly Definition[]
  readonly versions: readonly number[]
  readonly handlers: Handlers | undefined

  constructor(definitions: readonly Definition[], handlers?: Handlers) {
    this.handlers = handlers
    this.definitions = definitions
    this.versions = definitions.map(({ version }) => version)
  }

  sourceOf(version: number): string {
    return this.definitions.find((definition) => definition.version === version)?.source ?? ''
  }

  migrationOf(version: number): string | undefined {
    return version === 0 ? undefined : this.definitions.find((definition) => definition.version === version)?.migration
  }

  kindOf(): string {
    return plainKind
  }

  open({ checksum, rules = standaloneRules }: StorageOptions): PlainStorage {
    return new PlainStorage(this.definitions, checksum, rules)
  }
}

/** Any kind of machine that `replicate` accepts. */
export type AnyMachine<State, Command, Result, Piece = unknown, Effect = never> =
  | Machine<State, Command, Result, Piece>
  | StorageMachine<State, Command, Result, Effect>

/** Adapts a `Machine` as version 0, and returns any other kind as it is. */
export function storageMachineOf(
  machine: AnyMachine<unknown, never, unknown, unknown, unknown>,
): StorageMachine<unknown, unknown, unknown, unknown> {
  return 'initial' in machine ? new PlainMachine([definitionOf(machine, 0)]) : machine
}

/** Describes a machine as one version. Its methods are bound, since it may be an instance of a class. */
export function definitionOf(
  machine: Omit<Definition, 'version' | 'source' | 'migration'>,
  version: number,
): Definition {
  const apply = machine.apply.bind(machine)
  return {
    version,
    source: sourceText(machine),
    migration: migrationText(machine),
    initial: machine.initial.bind(machine),
    // A `Machine` must not see the context, so it gets exactly two arguments.
    apply: version === 0 ? (state, command) => Reflect.apply(apply, undefined, [state, command]) : apply,
    ...(machine.migrate && { migrate: machine.migrate.bind(machine) }),
    ...(machine.snapshot && { snapshot: machine.snapshot.bind(machine) }),
    ...(machine.restore && { restore: machine.restore.bind(machine) }),
  }
}

/** Returns the text of a definition's `apply` and `migrate`. */
export function sourceText({ apply, migrate }: { readonly apply: unknown; readonly migrate?: unknown }): string {
  return `${String(apply)}\n${String(migrate)}`
}

/** Returns the text of a definition's `migrate`, whatever its indentation and line endings. */
export function migrationText({ migrate }: { readonly migrate?: unknown }): string {
  return String(migrate).replaceAll(/\s+/g, ' ')
}

/**
 * Keeps an immutable state in memory. A command computes `next`, a commit makes that the state, and a rollback forgets
 * it.
 *
 * A _strict_ command, which is the usual kind, gets a frozen state and is checked for common mistakes. The
 * commands of the earliest builds are replayed without those checks.
 */
export class PlainStorage implements Storage<unknown, unknown, unknown, unknown> {
  state: unknown
  /** The state after the tentative change. */
  next: unknown
  private definition: Definition
  private nextDefinition: Definition
  /** Whether the state is frozen, and has nothing that a snapshot would change. */
  private isSealed = false
  private readonly shapes = new Map<Definition, Shape>()
  private readonly definitions: readonly Definition[]
  private readonly checksum: Checksum
  private readonly rules: RulesInForce

  constructor(definitions: readonly Definition[], checksum: Checksum, rules: RulesInForce) {
    this.rules = rules
    this.definitions = definitions
    this.checksum = checksum
    this.definition = present(definitions[0], 'a machine has a version')
    this.nextDefinition = this.definition
    this.reset(this.definition.version)
  }

  /** Whether the machine has its own `snapshot`, whose format may change while the state stays the same. */
  get hasSnapshotFormat(): boolean {
    return this.definition.snapshot !== undefined
  }

  apply(command: unknown, context: CommandContext<unknown>): unknown {
    const { isStrict } = this.rules.command
    this.setSealed(isStrict)

    const result = this.definition.apply(this.state, command, context)
    if (isStrict) checkResult(result, this.state, this.shape)

    const isReply = result instanceof Reply
    if (isReply) for (const effect of result.effects) context.effect(effect)
    this.next = isReply ? result.state : result

    // Check that a snapshot can store the new state. A strict command's state is also frozen, and `seal` does both.
    if (!isStrict) this.checkState(this.next)
    else if (this.hasSnapshotFormat) freeze(this.next)
    else seal(this.next, this.state)

    return isReply ? result.answer : result
  }

  /** The outline of the version's initial state, with which `checkResult` notices swapped arguments of `reply`. */
  private get shape(): Shape {
    const { shapes, definition } = this
    if (!shapes.has(definition)) shapes.set(definition, shapeOf(definition.initial()))
    return shapes.get(definition)
  }

  /**
   * Seals the state before a strict command, or unseals it before a lenient one. A JSON state is copied at each such
   * switch. It is then the same here as on a member that has just restored it from a snapshot, so both accept the same
   * commands.
   */
  private setSealed(isSealed: boolean): void {
    if (isSealed === this.isSealed) return

    this.isSealed = isSealed
    if (!this.hasSnapshotFormat) this.next = this.state = JSON.parse(JSON.stringify(this.state))

    if (isSealed && this.hasSnapshotFormat) freeze(this.state)
    else if (isSealed) seal(this.state, undefined)
  }

  /** A state that is not plain JSON could be neither compared nor stored, and would halt every member. */
  private checkState(state: unknown): void {
    if (this.definition.snapshot === undefined && !isPlainAfter(state, this.state)) plainText(state, 'state')
  }

  migrate(version: number, context: CommandContext<unknown>): void {
    this.setSealed(true)

    for (const definition of this.definitions) {
      if (definition.version <= this.definition.version || definition.version > version) continue
      if (definition.migrate !== undefined) this.next = definition.migrate(this.next, context)
      this.nextDefinition = definition
    }

    checkSynchronous(this.next, 'migrate')
    if (this.next === undefined) throw new TypeError('`migrate` must return the new state')

    // A state that the new version cannot store must fail now, while the old one can still continue.
    const texts = this.pieces(this.nextDefinition, this.next, plainText)
    while (texts.next().done !== true);
  }

  /** Keeps the tentative change. Returns false if the state is still the same value. */
  commit(): boolean {
    const isChanged = this.next !== this.state
    this.state = this.next
    // After a migration, the state must be sealed again by the rules of the new version.
    this.isSealed &&= this.definition === this.nextDefinition
    this.definition = this.nextDefinition
    return isChanged
  }

  rollback(): void {
    this.next = this.state
    this.nextDefinition = this.definition
  }

  reset(version: number): void {
    const definition = this.definitionOf(version)
    const state = definition.initial()
    // This is called only to throw if the initial state is not plain JSON.
    if (definition.snapshot === undefined) plainText(state, 'state')
    this.replace(definition, state)
  }

  digest(): DigestSource {
    const { definition, state } = this
    const content = this.hasSnapshotFormat ? contentOf(state) : undefined
    return new DigestWork(this.pieces(definition, state, canonicalText), content, this.checksum)
  }

  snapshot(): SnapshotSource {
    return new PieceSource(this.pieces(this.definition, this.state, plainText))
  }

  install(version: number): SnapshotSink {
    const definition = this.definitionOf(version)
    const sink = new PieceSink((pieces) => this.replace(definition, restoreState(definition, pieces)))
    return deferringErrors(sink)
  }

  close(): void {}

  private definitionOf(version: number): Definition {
    const found = this.definitions.find((definition) => definition.version === version)
    return present(found, `the machine supports version ${version}`)
  }

  private replace(definition: Definition, state: unknown): void {
    this.state = state
    this.next = state
    this.isSealed = false
    this.definition = definition
    this.nextDefinition = definition
  }

  /**
   * Serializes a state in pieces with `write`. Without `snapshot`, the whole state is serialized now, so that even a
   * machine that mutates its state cannot corrupt the result.
   */
  private pieces(definition: Definition, state: unknown, write: Write): Iterator<string> {
    if (definition.snapshot === undefined) return [write(state, 'state')].values()
    return writePieces(definition.snapshot(state), write)
  }
}

type Write = (piece: unknown, what: string) => string

function* writePieces(pieces: Iterable<unknown>, write: Write): Generator<string, undefined> {
  for (const piece of pieces) yield write(piece, 'a piece of the snapshot')
}

function restoreState(definition: Definition, pieces: readonly unknown[]): unknown {
  if (definition.restore !== undefined) return definition.restore(pieces)
  if (pieces.length !== 1)
    throw new Malformed(`the snapshot has ${pieces.length} parts, but the machine does not define \`restore\``)
  return pieces[0]
}
