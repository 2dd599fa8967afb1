import { choose, type Command, type Digest, type NodeId, type RandomState } from '../../../core/index.ts'
import { firstViewOf } from '../../../protocols/pbft/configuration.ts'
import type { PbftOptions, SingleMessage } from '../../../protocols/pbft/index.ts'
import { chance, pick } from '../../../simulator/index.ts'
import { commandWith, frameBytes } from './payloads.ts'

// Changes one random part of a message, at any depth: a number, a name, a digest, or the items of a list. This knows
// nothing of the rules that a message must satisfy, so it breaks each of them sooner or later. Signatures are left
// alone. The forger signs the result afterwards, as far as it can.

/** The values that can take the place of a part. */
export interface Substitutes {
  readonly random: RandomState
  readonly options: PbftOptions
  /** All nodes, including those that are not voters. */
  readonly names: readonly NodeId[]
  anyDigest(): Digest
  /** Returns another message of this type, if the forger has seen one. */
  anyMessage(type: unknown): object | undefined
}

const digestLength = 64

/** Returns a copy of the message with one part changed. Now and then, the new value happens to equal the old one. */
export function altered(message: SingleMessage, substitutes: Substitutes): SingleMessage {
  return alteredObject(message, substitutes) as SingleMessage
}

function alteredValue(value: unknown, field: string, substitutes: Substitutes): unknown {
  if (typeof value === 'number') return alteredNumber(value, field, substitutes)
  if (typeof value === 'string') return alteredText(value, field, substitutes)
  if (typeof value === 'boolean') return !value
  if (Array.isArray(value)) return alteredList(value, substitutes)

  const { random } = substitutes
  if (field === 'command' && chance(random, 0.4)) return withOtherPayload(value as Command, random)
  // An entry may lack its request, and then stands for the null request.
  if (field === 'request' && chance(random, 0.2)) return undefined
  return alteredObject(value as object, substitutes)
}

function alteredObject(object: object, substitutes: Substitutes): object {
  const fields = Object.entries(object).filter(([field, value]) => isAlterable(field, value))
  if (fields.length === 0) return object

  // A list or an object has many parts, and so is chosen more often than a single value.
  const nested = fields.filter(([, value]) => typeof value === 'object')
  const [field, value] = pick(substitutes.random, [...fields, ...nested, ...nested])

  // A part of another message is valid in itself, so only the signature around it can expose the exchange.
  const donor = 'type' in object && chance(substitutes.random, 0.15) ? substitutes.anyMessage(object.type) : undefined
  const donated: unknown = donor && Reflect.get(donor, field)
  return { ...object, [field]: donated ?? alteredValue(value, field, substitutes) }
}

/** The transport verifies a command's checksum, so the engine never sees a wrong one. */
function isAlterable(field: string, value: unknown): boolean {
  if (field === 'type' || field === 'checksum' || value === undefined || ArrayBuffer.isView(value)) return false
  return !Array.isArray(value) || value.length > 0
}

function alteredList(list: readonly unknown[], substitutes: Substitutes): readonly unknown[] {
  const { random } = substitutes
  const position = choose(random, list.length)
  if (chance(random, 0.55)) return list.with(position, alteredValue(list[position], '', substitutes))

  const changes = [
    () => list.toSpliced(position, 1),
    () => list.slice(0, position),
    () => list.with(position, pick(random, list)),
    () => [...list, pick(random, list)],
    () => list.toReversed(),
  ]
  return pick(random, changes)()
}

/** Moves a number by a step that matters to some rule: to a neighbor, a checkpoint, a window or a configuration. */
function alteredNumber(value: number, field: string, { random, options }: Substitutes): number {
  const { checkpointInterval, window } = options
  const steps = field === 'view' ? [1, 1, 2, 5, firstViewOf(1)] : [1, 1, checkpointInterval, window, 1000]
  const step = pick(random, steps)

  // The wire format has no negative numbers.
  return value >= step && chance(random, 0.5) ? value - step : value + step
}

function alteredText(text: string, field: string, substitutes: Substitutes): string {
  if (field === 'content') return text === 'contact' ? 'operations' : 'contact'
  return text.length === digestLength ? substitutes.anyDigest() : pick(substitutes.random, substitutes.names)
}

function withOtherPayload({ origin, sequence }: Command, random: RandomState): Command {
  return commandWith(origin, sequence, chance(random, 0.2) ? frameBytes : `altered ${choose(random, 3)}`)
}
