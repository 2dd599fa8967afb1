import { overlay } from '../../../core/overlay.ts'
import * as current from '../../../core/index.ts'
import { withStatus, type Distrust, type GivenEngine, type LogEngine } from './engine.ts'

// A Byzantine engine used to keep its extra methods in an object named `distrust`. Now it declares a `faultModel`, and
// has those methods itself. This file converts in both directions: `currentEngine` lets today's Synod run an old
// engine, and `distrustOf` lets an old program read today's engines.

type AnyByzantineEngine = current.ByzantineEngine<unknown, unknown, unknown>
/** What a Byzantine engine has in addition to an ordinary one, including its `faultModel`. */
type ByzantineFields = Omit<AnyByzantineEngine, Exclude<keyof LogEngine<unknown, unknown, unknown>, 'faultModel'>>

/** For each object that `distrustOf` has returned, the engine whose methods the object calls. */
const engineOfDistrust = /* @__PURE__ */ new WeakMap<Distrust, object>()

/** From new to old: builds the deprecated `distrust` object for a current Byzantine engine. */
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
  engineOfDistrust.set(distrust, engine)
  return distrust
}

/** From old to new: builds the fields of `ByzantineEngine` from an old engine's `distrust` object. */
function byzantineFieldsOf(distrust: Distrust): ByzantineFields {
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

const byzantineFieldNames: readonly (keyof ByzantineFields)[] = [
  'witnesses',
  'expectsSnapshot',
  'membershipAt',
  'abandonSnapshot',
  'publishContact',
]

/**
 * Takes an engine that was written for any release, and returns one with the current interface.
 *
 *     The engine has                        It is                                        It gets
 *     a `distrust` of its own               an old Byzantine engine                      all Byzantine fields
 *     neither that nor a `faultModel`       an old crash-tolerant engine                 `faultModel: crashFaults`
 *     a `faultModel`, no own `distrust`     a current engine, such as today's `Pbft`     nothing
 */
export function currentEngine<State, Message, Durable>(
  given: GivenEngine<State, Message, Durable>,
): current.LogEngine<State, Message, Durable> {
  // An old engine's `status` has the name `standing`. `withStatus` adds the new name.
  const engine = withStatus(given)
  const { distrust, faultModel } = engine

  // Today's `Pbft` has a `distrust` too, but not one of its own: `distrustOf` has made it for old programs to read. An
  // engine's own `distrust` overrides any `faultModel` that it has inherited from a built-in class.
  const hasOwnDistrust = distrust !== undefined && engineOfDistrust.get(distrust) !== engine
  if (hasOwnDistrust) return withFields(engine, byzantineFieldsOf(distrust))

  // An engine must have both the Byzantine fault model and the Byzantine fields, or neither.
  const claimsByzantine = faultModel?.isByzantine === true
  const hasByzantineFields = byzantineFieldNames.every((name) => name in engine)
  if (claimsByzantine !== hasByzantineFields)
    throw new TypeError(
      `a Byzantine engine needs \`faultModel: byzantineFaults\` and all of: ${byzantineFieldNames.join(', ')}`,
    )

  if (faultModel === undefined) return withFields(engine, { faultModel: current.crashFaults })
  return engine as current.LogEngine<State, Message, Durable>
}

/**
 * Returns the user's engine with the fields of `added`. They are defined on the engine itself where possible. If the
 * engine is frozen or already uses one of the names, it stays unchanged, and the result is a view of it (an overlay).
 */
function withFields<Engine extends object, Added extends object>(
  engine: Engine,
  added: Added,
): Omit<Engine, keyof Added> & Added {
  if (!Object.isExtensible(engine) || Object.keys(added).some((name) => name in engine)) return overlay(engine, added)
  return Object.defineProperties(engine, Object.getOwnPropertyDescriptors(added)) as Engine & Added
}
