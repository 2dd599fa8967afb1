import { partitionShapes } from 'synod/internal/simulator'
import type { Fault, FaultType } from 'synod/internal/simulator'
import * as v from 'valibot'
import { integer, list, number, oneOf, tagged } from './json-shape.ts'
import type { Shape } from './json-shape.ts'

// Validators ("shapes") for the faults in a replay file or a scenario file, which a user may have written by hand. A
// fault begins `at` a time and lasts `for` a duration, both in milliseconds. The type `Fault` explains the other
// fields.

/** The members of a union whose field `type` can have this value. */
type WithType<Union, Type> = Union extends { readonly type: infer Types } ? (Type extends Types ? Union : never) : never
/** A validator for each field of each type of fault. A new field is a compiler error until it has one. */
type FaultFields = { readonly [Type in FaultType]: Record<Exclude<keyof WithType<Fault, Type>, 'type'>, Shape> }

/** The longest time in a plan, in milliseconds. */
export const longest = 1e9
export const time: Shape<number> = number(0, longest)

/** A random duration. */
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

export const faultTypes = Object.keys(faultFields([])) as readonly FaultType[]

function faultFields(nodes: readonly string[]): FaultFields {
  const share = number(0, 1)
  const node = oneOf(nodes)
  const period = { at: time, for: time }
  const onNode = { ...period, node }
  const onLinks = { ...period, links: v.pipe(list(linkBetween(nodes)), v.nonEmpty('at least one link')) }

  return {
    partition: { ...onLinks, shape: oneOf(partitionShapes) },
    loss: { ...onLinks, share },
    duplication: { ...onLinks, share },
    corruption: { ...onLinks, share },
    reordering: onLinks,
    latency: { ...onLinks, latency: distribution },
    flapping: { ...onLinks, every: number(1, longest) },
    drift: { ...onNode, rate: number(0.01, 100) },
    jump: { at: time, node, by: time },
    slow: { ...onNode, turn: time },
    stall: onNode,
    crash: onNode,
    powerCut: { ...onNode, operations: integer(0, longest) },
    blackout: { ...period, except: list(node) },
    wipe: onNode,
    truncation: onNode,
    revert: { ...onNode, age: time },
    bitFlip: { ...onNode, flips: integer(1, 1000) },
    misdirectedWrite: onNode,
    failingSync: onNode,
    fullDisk: { ...onNode, spare: time },
    stalledDisk: onNode,
    slowDisk: { ...onNode, syncTime: time },
    noDescriptors: onNode,
    unreadable: { ...onNode, blocks: integer(1, 1000) },
  }
}
