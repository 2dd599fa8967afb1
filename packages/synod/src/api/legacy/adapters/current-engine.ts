import { overlay } from '../../../core/overlay.ts'
import * as current from '../../../core/index.ts'
import { withStatus, type Distrust, type GivenEngine, type LogEngine } from './engine.ts'

// A Byzantine engine used to keep its extra methods in an object named `distrust`. Now it declares a `faultModel`, and
// has those methods itself. This file converts in both directions: `currentEngine` lets today's Synod run an old engine,
// and `distrustOf` lets an old program read today's engines. A "member" is a field or a method here, and not a node.

type AnyByzantineEngine = current.ByzantineEngine<unknown, unknown, unknown>
/** What a Byzantine engine has in addition to an ordinary one, including its `faultModel`. */
type ByzantineMembers = Omit<AnyByzantineEngine, Exclude<keyof LogEngine<unknown, unknown, unknown>, 'faultModel'>>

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

/** From old to new: builds the members of `ByzantineEngine` from an old engine's `distrust` object. */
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

const byzantineMemberNames: readonly (keyof ByzantineMembers)[] = [
  'witnesses',
  'expectsSnapshot',
  'membershipAt',
  'abandonSnapshot',
  'publishContact',
]

/** Takes an engine that was written for any release, and returns one with the current interface. */
export function currentEngine<State, Message, Durable>(
  given: GivenEngine<State, Message, Durable>,
): current.LogEngine<State, Message, Durable> {
  const engine = withStatus(given)
  const { distrust, faultModel } = engine

  // An old Byzantine engine has a `distrust` object of its own, from which we build the current methods. That also
  // overrides any `faultModel` that the engine has inherited from a built-in class.
  //
  // Today's `Pbft` has a `distrust` too, which `distrustOf` has made for old programs to read. That one only calls the
  // engine's current methods, so there is nothing to convert.
  const needsConversion = distrust !== undefined && engineOfDistrust.get(distrust) !== engine
  if (needsConversion) return withMembers(engine, byzantineMembersOf(distrust))

  const claimsByzantine = faultModel?.isByzantine === true
  const hasByzantineMembers = byzantineMemberNames.every((name) => name in engine)
  if (claimsByzantine !== hasByzantineMembers)
    throw new TypeError(
      `a Byzantine engine needs \`faultModel: byzantineFaults\` and all of: ${byzantineMemberNames.join(', ')}`,
    )

  // An old engine without `distrust` tolerates only crashes.
  if (faultModel === undefined) return withMembers(engine, { faultModel: current.crashFaults })
  return engine as current.LogEngine<State, Message, Durable>
}

/**
 * Returns the user's engine with the members of `added`. They are defined on the engine itself where possible. If the
 * engine is frozen or already uses one of the names, it stays unchanged, and the result is a view of it (an overlay).
 */
function withMembers<Engine extends object, Added extends object>(
  engine: Engine,
  added: Added,
): Omit<Engine, keyof Added> & Added {
  if (!Object.isExtensible(engine) || Object.keys(added).some((name) => name in engine)) return overlay(engine, added)
  return Object.defineProperties(engine, Object.getOwnPropertyDescriptors(added)) as Engine & Added
}
