import { overlay } from '../../../core/overlay.ts'
import * as current from '../../../core/index.ts'
import type { EngineStatus, FaultModel, Index, Membership, NodeId, SnapshotId, WithLater } from '../../../core/index.ts'

// Keeps consensus engines that were written for an earlier release working, and lets older programs read current ones.
// Two things have changed: `standing` became `status`, and the separate object `distrust` of a Byzantine engine became
// `faultModel` and the methods of `ByzantineEngine`. `currentEngine` converts from old to new, and `standingOf` and
// `distrustOf` from new to old.

export interface Standing extends Omit<EngineStatus, 'removedPeers' | 'unrepairable'> {
  /** @deprecated Use `removedPeers` of `EngineStatus`. */
  readonly parting: readonly NodeId[]
  /** @deprecated Use `unrepairable` of `EngineStatus`. */
  readonly stranded: boolean
}

/** The members of `ByzantineEngine`, as a separate object. */
export interface Distrust {
  readonly witnesses: number
  expects(snapshot: SnapshotId): boolean
  membershipAt?(index: Index): Membership | undefined
  giveUp(index: Index): void
  publish(contact: string, sequence: number): boolean
}

export interface LogEngine<State, Message, Durable> extends WithLater<
  Omit<current.LogEngine<State, Message, Durable>, 'faultModel'>,
  'status'
> {
  /** The faults that the engine tolerates. Only an engine that was written for an earlier release may omit it. */
  readonly faultModel?: FaultModel
  /** @deprecated Set `faultModel`, and implement `ByzantineEngine`. */
  readonly distrust?: Distrust
  /** @deprecated Use `status`. */
  readonly standing?: Standing
}

/** An engine as it is passed in. One written for an earlier release has `standing` in place of `status`. */
export type GivenEngine<State, Message, Durable> =
  | LogEngine<State, Message, Durable>
  | (Omit<LogEngine<State, Message, Durable>, 'status'> & { readonly standing: Standing })

/** For the deprecated `standing`: a view of the status that also knows the earlier names of its fields. */
export function standingOf(status: EngineStatus): Standing {
  return renamed(status, { parting: 'removedPeers', stranded: 'unrepairable' }) as Standing
}

type WithStatus<State, Message, Durable> = LogEngine<State, Message, Durable> & { readonly status: EngineStatus }

/** Returns the same object, after adding a `status` if it has only `standing`. */
export function withStatus<State, Message, Durable>(
  engine: GivenEngine<State, Message, Durable>,
): WithStatus<State, Message, Durable> {
  if (!('status' in engine)) {
    if (!('standing' in engine)) throw new TypeError('an engine needs the field `status`')

    const earlier = engine as { readonly standing: Standing }
    const get = (): object => renamed(earlier.standing, { removedPeers: 'parting', unrepairable: 'stranded' })
    Object.defineProperty(engine, 'status', { get })
  }
  return engine as WithStatus<State, Message, Durable>
}

/** Returns a view in which each key of `names` reads the field that it maps to. A copy would miss later changes. */
function renamed(fields: object, names: Readonly<Record<PropertyKey, string>>): object {
  return new Proxy(fields, {
    get: (_, name): unknown => Reflect.get(fields, Object.hasOwn(names, name) ? (names[name] ?? name) : name),
  })
}

type AnyByzantineEngine = current.ByzantineEngine<unknown, unknown, unknown>
type ByzantineMembers = Omit<AnyByzantineEngine, Exclude<keyof LogEngine<unknown, unknown, unknown>, 'faultModel'>>

export function distrustOf(engine: AnyByzantineEngine): Distrust {
  const distrust: Distrust = {
    get witnesses() {
      return engine.witnesses
    },
    expects: (snapshot) => engine.expectsSnapshot(snapshot),
    membershipAt: (index) => engine.membershipAt(index),
    giveUp: (index) => engine.abandonSnapshot(index),
    publish: (contact, sequence) => engine.publishContact(contact, sequence),
  }
  owners.set(distrust, engine)
  return distrust
}

function byzantineMembersOf(distrust: Distrust): ByzantineMembers {
  return {
    faultModel: current.byzantineFaults,
    get witnesses() {
      return distrust.witnesses
    },
    expectsSnapshot: (snapshot) => distrust.expects(snapshot),
    membershipAt: (index) => distrust.membershipAt?.(index),
    abandonSnapshot: (index) => distrust.giveUp(index),
    publishContact: (contact, sequence) => distrust.publish(contact, sequence),
  }
}

/** The engine that each result of `distrustOf` calls. Such an engine needs no adapter. */
const owners = /* @__PURE__ */ new WeakMap<Distrust, object>()

/** Adapts an engine of any release. An engine with `distrust` is Byzantine, whatever `faultModel` it has inherited. */
export function currentEngine<State, Message, Durable>(
  given: GivenEngine<State, Message, Durable>,
): current.LogEngine<State, Message, Durable> {
  const engine = withStatus(given)
  const { distrust, faultModel } = engine
  if (distrust !== undefined && owners.get(distrust) !== engine) return extended(engine, byzantineMembersOf(distrust))
  if ((faultModel?.isByzantine === true) !== byzantineMembers.every((name) => name in engine))
    throw new TypeError(
      `a Byzantine engine needs \`faultModel: byzantineFaults\` and all of: ${byzantineMembers.join(', ')}`,
    )
  if (faultModel === undefined) return extended(engine, { faultModel: current.crashFaults })
  return engine as current.LogEngine<State, Message, Durable>
}

const byzantineMembers: readonly (keyof ByzantineMembers)[] = [
  'witnesses',
  'expectsSnapshot',
  'membershipAt',
  'abandonSnapshot',
  'publishContact',
]

/** Adds members to the user's engine. The result is the same object, unless it is frozen or already uses one of the names. */
function extended<Engine extends object, Added extends object>(
  engine: Engine,
  added: Added,
): Omit<Engine, keyof Added> & Added {
  if (!Object.isExtensible(engine) || Object.keys(added).some((name) => name in engine)) return overlay(engine, added)
  return Object.defineProperties(engine, Object.getOwnPropertyDescriptors(added)) as Engine & Added
}
