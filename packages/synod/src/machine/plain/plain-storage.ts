/**
 * The simplest kind of machine is a _plain_ one, whose `apply` returns a new immutable state. `PlainStorage` holds one
 * member's state of such a machine, behind the `Storage` interface through which a member drives every kind of machine.
 *
 * @module
 */
import {
  Malformed,
  present,
  recognizeInAllCopies,
  type Checksum,
  type SnapshotSink,
  type SnapshotSource,
} from '../../core/index.ts'
import { contentOf } from '../digests/content.ts'
import { DigestWork } from '../digests/digest-work.ts'
import { freeze } from '../values/freeze.ts'
import type { RulesInForce } from '../log/levels.ts'
import type { Machine } from '../contract/machine.ts'
import { Reply } from '../values/reply.ts'
import { PieceSink, PieceSource } from '../values/pieces.ts'
import { isPlainAfter } from '../values/plain-update.ts'
import { canonicalText, plainText } from '../values/plain-value.ts'
import { deferringErrors } from '../values/deferring-errors.ts'
import { checkResult, checkSynchronous, seal, shapeOf, type Shape } from '../values/state-checks.ts'
import type { CommandContext } from '../contract/command-context.ts'
import type { DigestSource, Storage } from '../contract/storage.ts'

/** One version of a plain machine. */
export interface Definition extends Omit<Machine<unknown, unknown, unknown>, 'apply'> {
  readonly version: number
  /** The text of the user's `apply` and `migrate`, from which a member notices that its code has changed. */
  readonly source: string
  /** The text of the user's `migrate`, which members compare before they switch to this version. */
  readonly migration: string
  apply(state: unknown, command: unknown, context: CommandContext<unknown>): unknown
  /** Converts the state of the previous version. Without it, the state stays as it is. */
  migrate?(state: unknown, context: CommandContext<unknown>): unknown
}

/**
 * Keeps an immutable state in memory. `apply` and `migrate` only compute `next`. The member then calls either `commit`,
 * which makes that the state, or `rollback`, which forgets it.
 *
 * The state must survive a snapshot unchanged. Either the machine has its own `snapshot` format, or the state must be
 * plain JSON. To _seal_ a state is to freeze it and, if it must be JSON, to check that JSON restores it exactly.
 *
 * The log says of each command whether it is _strict_ or _lenient_:
 *
 * - A strict command, which is the usual kind, gets a sealed state, and its result is checked for common mistakes.
 * - A lenient command comes from one of the earliest releases, and must be replayed as it ran then. Its state is not
 *   sealed, and the only check is that the new state can be stored.
 */
export class PlainStorage implements Storage<unknown, unknown, unknown, unknown> {
  static {
    recognizeInAllCopies(this, 'PlainStorage')
  }

  state: unknown
  /** The state after the tentative change. */
  next: unknown
  /** The version that `state` has. */
  private definition: Definition
  /** The version that `next` has. It differs from `definition` only during a migration. */
  private nextDefinition: Definition
  /** Whether `state` is sealed. It follows the kind of the last command. */
  private isSealed = false
  /** A cache for `initialShape`. */
  private readonly shapes = new Map<Definition, Shape>()
  /** All versions that this code has, oldest first. */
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

  /** Whether the machine has its own `snapshot` function. If not, its state is stored as JSON. */
  get hasSnapshotFormat(): boolean {
    return this.definition.snapshot !== undefined
  }

  apply(command: unknown, context: CommandContext<unknown>): unknown {
    const { isStrict } = this.rules.command
    if (isStrict) this.ensureSealed()
    else this.ensureUnsealed()

    const result = this.definition.apply(this.state, command, context)
    if (isStrict) checkResult(result, this.state, this.initialShape)

    const isReply = result instanceof Reply
    if (isReply) for (const effect of result.effects) context.effect(effect)
    this.next = isReply ? result.state : result

    if (isStrict) this.sealState(this.next, this.state)
    else this.checkPlain(this.next)

    return isReply ? result.answer : result
  }

  /** Seals a state. The parts that it shares with the sealed state `before` need no second check. */
  private sealState(state: unknown, before?: unknown): void {
    if (this.hasSnapshotFormat) freeze(state)
    else seal(state, before)
  }

  /**
   * The field names of the initial state, which show what a state looks like. `checkResult` needs them to notice that
   * the user has written `reply(answer, state)` instead of `reply(state, answer)`.
   */
  private get initialShape(): Shape {
    const { shapes, definition } = this
    if (!shapes.has(definition)) shapes.set(definition, shapeOf(definition.initial()))
    return shapes.get(definition)
  }

  /** Prepares the state for a strict command or a migration. */
  private ensureSealed(): void {
    if (this.isSealed) return

    this.isSealed = true
    // The copy is exactly what a member would have after restoring a snapshot: a field that is undefined is gone, for
    // example. So a member that has restarted and one that has not accept the same commands.
    this.copyStateIfJson()
    this.sealState(this.state)
  }

  /** Prepares the state for a lenient command, which may change it in place. */
  private ensureUnsealed(): void {
    if (!this.isSealed) return

    this.isSealed = false
    // A JSON state is replaced by a copy that is not frozen. A state with its own snapshot format stays frozen.
    this.copyStateIfJson()
  }

  private copyStateIfJson(): void {
    if (!this.hasSnapshotFormat) {
      this.state = JSON.parse(JSON.stringify(this.state))
      this.next = this.state
    }
  }

  /**
   * Throws if the state must be JSON and is not, because it could be neither compared nor stored. `isPlainAfter` is the
   * fast check, and `plainText` then throws an error that says what is wrong.
   */
  private checkPlain(state: unknown): void {
    if (!this.hasSnapshotFormat && !isPlainAfter(state, this.state)) plainText(state, 'state')
  }

  migrate(version: number, context: CommandContext<unknown>): void {
    this.ensureSealed()

    // Run the migration of each version after the current one, up to `version`.
    for (const definition of this.definitions) {
      if (definition.version <= this.definition.version || definition.version > version) continue
      if (definition.migrate !== undefined) this.next = definition.migrate(this.next, context)
      this.nextDefinition = definition
    }

    checkSynchronous(this.next, 'migrate')
    if (this.next === undefined) throw new TypeError('`migrate` must return the new state')

    // A state that the new version cannot store must fail now, while the old version can still continue. So serialize
    // all of it, and discard the result.
    const texts = this.serialize(this.nextDefinition, this.next, plainText)
    let isDone = false
    while (!isDone) isDone = texts.next().done === true
  }

  /** Keeps the tentative change. Returns false if the state is still the same value. */
  commit(): boolean {
    const isChanged = this.next !== this.state
    this.state = this.next

    // After a migration, the state must be sealed again, because the new version may store it in another way.
    if (this.definition !== this.nextDefinition) this.isSealed = false
    this.definition = this.nextDefinition
    return isChanged
  }

  rollback(): void {
    this.next = this.state
    this.nextDefinition = this.definition
  }

  /** Replaces the state with the initial state of this version. */
  reset(version: number): void {
    const definition = this.definitionFor(version)
    const state = definition.initial()
    // This is called only to throw if the initial state is not plain JSON.
    if (definition.snapshot === undefined) plainText(state, 'state')
    this.replace(definition, state)
  }

  /** Starts the checksum that members compare. `canonicalText` sorts the keys, so equal values give equal texts. */
  digest(): DigestSource {
    const { definition, state } = this
    // Members with equal states may write different snapshots, if the machine's own format has changed between their
    // builds. So in that case the state's content gets a checksum too.
    const content = this.hasSnapshotFormat ? contentOf(state) : undefined
    return new DigestWork(this.serialize(definition, state, canonicalText), content, this.checksum)
  }

  snapshot(): SnapshotSource {
    return new PieceSource(this.serialize(this.definition, this.state, plainText))
  }

  /** Returns a sink for a snapshot's bytes. Once it has all of the snapshot's pieces, it replaces the state. */
  install(version: number): SnapshotSink {
    const definition = this.definitionFor(version)
    const sink = new PieceSink((pieces) => this.replace(definition, restoreState(definition, pieces)))
    // A member expects errors about a damaged snapshot only from `finish`.
    return deferringErrors(sink)
  }

  close(): void {}

  private definitionFor(version: number): Definition {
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
   * Serializes a state as a sequence of texts. A machine's own `snapshot` yields pieces, and each is serialized only
   * when the caller asks for its text. A JSON state becomes a single text at once, so that a later command cannot
   * change the result, even if it mutates the state.
   */
  private serialize(definition: Definition, state: unknown, write: Serializer): Iterator<string> {
    if (definition.snapshot === undefined) return [write(state, 'state')].values()
    return writePieces(definition.snapshot(state), write)
  }
}

/** Converts a value to text. `what` names the value in an error message. */
type Serializer = (piece: unknown, what: string) => string

function* writePieces(pieces: Iterable<unknown>, write: Serializer): Generator<string, undefined> {
  for (const piece of pieces) yield write(piece, 'a piece of the snapshot')
}

/** Rebuilds a state from the pieces of a snapshot. Without the machine's own format, the only piece is the state. */
function restoreState(definition: Definition, pieces: readonly unknown[]): unknown {
  if (definition.restore !== undefined) return definition.restore(pieces)
  if (pieces.length !== 1)
    throw new Malformed(`the snapshot has ${pieces.length} parts, but the machine does not define \`restore\``)
  return pieces[0]
}
