import { assert, choose, present, seeded, type NodeId, type RandomState } from '../../core/index.ts'
import { decides, type FlpSpace } from './flp-model.ts'

/** A configuration in the sense of FLP: all states, and all messages in flight. */
export type Configuration = Int32Array

/** A possible event, and the configuration after it. */
export interface Next {
  readonly event: number
  readonly leads: Configuration
}

/** Schedules from one configuration that end in a decision, one for each value for which one was found. */
export interface Valence {
  readonly '0'?: readonly number[]
  readonly '1'?: readonly number[]
}

/** How many schedules are tried before a configuration counts as univalent. */
const tries = 18
/** The maximum length of a schedule. */
const stepsMax = 60

/**
 * Estimates valences. A configuration is proved bivalent by two schedules that decide differently, with at most one
 * crash each. Univalence is not proved: it means only that no second schedule was found.
 */
export class Valences {
  readonly space: FlpSpace
  private readonly nodes: readonly NodeId[]
  private readonly bits: readonly [number, number]

  constructor(space: FlpSpace) {
    this.space = space
    this.nodes = space.nodes
    const bit = (name: string): number => 1 << space.properties.findIndex((property) => property.name === name)
    this.bits = [bit(decides['0']), bit(decides['1'])]
  }

  initial(): Configuration {
    let start: Configuration | undefined
    this.space.starts((state) => void (start ??= state.slice()))
    return present(start, 'a space has an initial state')
  }

  successors(from: Configuration): Next[] {
    const all: Next[] = []
    const wide = new Int32Array(Math.max(this.space.width, from.length))
    wide.set(from)
    this.space.successors(wide, (next, event) => void all.push({ event, leads: next.slice() }))
    return all
  }

  apply(from: Configuration, event: number): Configuration | undefined {
    return this.successors(from).find((next) => next.event === event)?.leads
  }

  decided(configuration: Configuration): '0' | '1' | undefined {
    const bits = this.space.judge(configuration, this.bits[0] | this.bits[1])
    if (bits === 0) return undefined
    return (bits & this.bits[0]) === 0 ? '1' : '0'
  }

  of(from: Configuration): Valence {
    const search = this.search(from)
    for (;;) {
      const { done, value } = search.next()
      if (done === true) return value
    }
  }

  /** The search itself. It yields after each schedule to let a page render. */
  *search(from: Configuration): Generator<void, Valence> {
    const found: { '0'?: readonly number[]; '1'?: readonly number[] } = {}
    for (let seed = 0; seed < tries; seed++) {
      const schedule = this.probe(from, seed)
      if (schedule !== undefined) found[schedule.value] ??= schedule.events
      if (isBivalent(found)) break
      yield
    }
    return found
  }

  /**
   * A schedule that leads to a decision quickly: the seed chooses a favored participant and a crashed one. The favored
   * one's timer fires first, so that its ballot is the highest; then messages to and from it are delivered before all
   * others.
   */
  private probe(from: Configuration, seed: number): { value: '0' | '1'; events: number[] } | undefined {
    const { nodes } = this
    const favored = nodes[seed % nodes.length] ?? ''
    const crashed = [...nodes.filter((id) => id !== favored), undefined][Math.floor(seed / nodes.length) % nodes.length]
    const stream = seeded(seed)
    const events: number[] = []
    let now = from
    for (let step = 0; step < stepsMax; step++) {
      const value = this.decided(now)
      if (value !== undefined) return { value, events }
      const possible = this.successors(now).filter(({ event }) => this.space.actor(event) !== crashed)
      const next = this.choose(possible, favored, step === 0, stream)
      if (next === undefined) return undefined
      events.push(next.event)
      now = next.leads
    }
    return undefined
  }

  private choose(possible: readonly Next[], favored: NodeId, isFirst: boolean, stream: RandomState): Next | undefined {
    const isTimer = ({ event }: Next): boolean => !isDelivery(event)
    const isOwn = ({ event }: Next): boolean => this.space.eventText(event).includes(`"id":"${favored}"`)
    const timer = possible.find((next) => isTimer(next) && this.space.actor(next.event) === favored)
    if (isFirst && timer !== undefined) return timer
    const messages = possible.filter((next) => !isTimer(next))
    const own = messages.filter(isOwn)
    // Prefers the newest messages, which belong to the current ballot.
    if (own.length > 0) return own[own.length - 1 - choose(stream, Math.min(3, own.length))]
    if (timer !== undefined) return timer
    return messages[choose(stream, messages.length)]
  }
}

/** Events are numbered as in `ActorSpace`. */
export function isDelivery(event: number): boolean {
  return (event & 3) === 0
}

export function isBivalent(valence: Valence): boolean {
  return valence['0'] !== undefined && valence['1'] !== undefined
}

/** The valence as text. */
export function valenceText(valence: Valence): string {
  if (isBivalent(valence)) return 'bivalent'
  assert(valence['0'] !== undefined || valence['1'] !== undefined, 'some schedule decides')
  return valence['0'] === undefined ? '1-valent' : '0-valent'
}
