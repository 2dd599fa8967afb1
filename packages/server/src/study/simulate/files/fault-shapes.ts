import { partitionShapes } from 'synod/internal/simulator'
import type { Fault, FaultType } from 'synod/internal/simulator'
import * as v from 'valibot'
import { integer, list, number, oneOf, tagged } from './json-shape.ts'
import type { Shape } from './json-shape.ts'

// Validators ("shapes") for the faults in a replay file or a scenario file, which a user may have written by hand. A
// fault is an object such as `{ "type": "crash", "node": "a", "at": 500, "for": 2000 }`, which takes node a down from
// 500 ms to 2500 ms. `tagged('type', …)` validates such an object by the fields that are listed for its type.

/** The members of a union whose field `type` can have this value. */
type WithType<Union, Type> = Union extends { readonly type: infer Types } ? (Type extends Types ? Union : never) : never
/** A validator for each field of each type of fault. A new field is a compiler error until it has one. */
type FaultFields = { readonly [Type in FaultType]: Record<Exclude<keyof WithType<Fault, Type>, 'type'>, Shape> }

/** The longest time in a plan, in milliseconds. */
export const timeMax = 1e9
export const time: Shape<number> = number(0, timeMax)
/** The limit on other large quantities, such as a number of bytes. */
const amountMax = 1e9

/** A random duration, such as a latency. `kind` says how it is distributed. */
export const distribution: Shape = tagged('kind', {
  uniform: { min: time, max: time },
  exponential: { min: time, mean: time },
  stragglers: { min: time, max: time, straggle: time },
})

/** A link in one direction between two of these nodes, such as `a>b`. */
export function linkBetween(nodes: readonly string[]): Shape<string> {
  return oneOf(nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => `${from}>${to}`)))
}

/** A list of faults that could hit these nodes. */
export function faultsOn(nodes: readonly string[]): Shape<Fault[]> {
  return list(tagged('type', faultFields(nodes)) as Shape<Fault>)
}

/** The names of all types of faults. They do not depend on the nodes, so none are passed. */
export const faultTypes = Object.keys(faultFields([])) as readonly FaultType[]

/** The fields of each type of fault. All times and durations are in milliseconds. */
function faultFields(nodes: readonly string[]): FaultFields {
  const probability = number(0, 1)
  const node = oneOf(nodes)
  const period = { at: time, for: time }
  const onNode = { ...period, node }
  const onLinks = { ...period, links: v.pipe(list(linkBetween(nodes)), v.nonEmpty('at least one link')) }

  return {
    partition: { ...onLinks, shape: oneOf(partitionShapes) },
    // `share` is the fraction of the messages that are affected.
    loss: { ...onLinks, share: probability },
    duplication: { ...onLinks, share: probability },
    corruption: { ...onLinks, share: probability },
    reordering: onLinks,
    latency: { ...onLinks, latency: distribution },
    // The connections are reset at intervals of `every`.
    flapping: { ...onLinks, every: number(1, timeMax) },
    // The node's clock runs `rate` times as fast as it should.
    drift: { ...onNode, rate: number(0.01, 100) },
    // The node's clock jumps forward.
    jump: { at: time, node, by: time },
    // `turn` is the time that the node takes for each event.
    slow: { ...onNode, turn: time },
    // The process is paused.
    stall: onNode,
    // With `messages`, the node first sends that many more.
    crash: { ...onNode, messages: v.optional(integer(0, amountMax)) },
    // The power fails after this many more changes to the disk.
    powerCut: { ...onNode, operations: integer(0, amountMax) },
    // All machines lose power. The nodes in `except` are only killed, and so keep their unsynced writes.
    blackout: { ...period, except: list(node) },
    // The disk is replaced by an empty one.
    wipe: onNode,
    // A journal or snapshot file is truncated or deleted.
    truncation: onNode,
    // The disk is replaced by a copy of this age.
    revert: { ...onNode, age: time },
    bitFlip: { ...onNode, flips: integer(1, 1000) },
    misdirectedWrite: onNode,
    failingSync: onNode,
    // `spare` is the number of bytes that are still free.
    fullDisk: { ...onNode, spare: number(0, amountMax) },
    stalledDisk: onNode,
    slowDisk: { ...onNode, syncTime: time },
    // The process can open no more files.
    noDescriptors: onNode,
    unreadable: { ...onNode, blocks: integer(1, 1000) },
  }
}
