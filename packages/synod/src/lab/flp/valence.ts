// The terms of the impossibility proof by Fischer, Lynch and Paterson (FLP), applied to a model of Paxos. An event is
// the delivery of a message or the firing of a timer, and a schedule is a sequence of events. A configuration is
// bivalent if both 0 and 1 can still be decided from it, and univalent (0-valent or 1-valent) if only one of them can.

import { assert, choose, present, seeded, type NodeId, type RandomState } from '../../core/index.ts'
import { decides, type FlpSpace } from './flp-model.ts'

/** A configuration in the sense of FLP: all states, and all messages in flight. */
export type Configuration = Int32Array

/** A possible event, and the configuration after it. */
export interface Next {
  readonly event: number
  readonly after: Configuration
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
  /** The bit that `space.judge` sets if 0 is decided, and the one for 1. */
  private readonly decisionBits: readonly [number, number]

  constructor(space: FlpSpace) {
    this.space = space
    this.nodes = space.nodes
    const bit = (name: string): number => 1 << space.properties.findIndex((property) => property.name === name)
    this.decisionBits = [bit(decides['0']), bit(decides['1'])]
  }

  initial(): Configuration {
    let start: Configuration | undefined
    this.space.starts((state) => {
      start ??= state.slice()
    })
    return present(start, 'a space has an initial state')
  }

  successors(from: Configuration): Next[] {
    // The space's encoding may have become wider since this configuration was reached.
    const padded = new Int32Array(Math.max(this.space.width, from.length))
    padded.set(from)

    const all: Next[] = []
    this.space.successors(padded, (next, event) => {
      all.push({ event, after: next.slice() })
    })
    return all
  }

  apply(from: Configuration, event: number): Configuration | undefined {
    return this.successors(from).find((next) => next.event === event)?.after
  }

  decided(configuration: Configuration): '0' | '1' | undefined {
    const [zeroBit, oneBit] = this.decisionBits
    const bits = this.space.judge(configuration, zeroBit | oneBit)
    if (bits === 0) return undefined
    return (bits & zeroBit) === 0 ? '1' : '0'
  }

  /** Runs `search` to its end. */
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
    const favored = present(nodes[seed % nodes.length], 'there are participants')
    // The last candidate stands for a schedule without a crash.
    const crashCandidates = [...nodes.filter((id) => id !== favored), undefined]
    const crashed = crashCandidates[Math.floor(seed / nodes.length) % nodes.length]

    const stream = seeded(seed)
    const events: number[] = []
    let now = from

    for (let step = 0; step < stepsMax; step++) {
      const value = this.decided(now)
      if (value !== undefined) return { value, events }

      const possible = this.successors(now).filter(({ event }) => this.space.actor(event) !== crashed)
      const next = this.chooseEvent(possible, favored, step === 0, stream)
      if (next === undefined) return undefined

      events.push(next.event)
      now = next.after
    }
    return undefined
  }

  private chooseEvent(
    possible: readonly Next[],
    favored: NodeId,
    isFirst: boolean,
    stream: RandomState,
  ): Next | undefined {
    const isTimer = ({ event }: Next): boolean => !isDelivery(event)
    const hasFavoredBallot = ({ event }: Next): boolean => this.space.eventText(event).includes(`"id":"${favored}"`)

    const timer = possible.find((next) => isTimer(next) && this.space.actor(next.event) === favored)
    if (isFirst && timer !== undefined) return timer

    const messages = possible.filter((next) => !isTimer(next))
    const preferred = messages.filter(hasFavoredBallot)
    // Prefers the newest messages, which belong to the current ballot.
    if (preferred.length > 0) return preferred[preferred.length - 1 - choose(stream, Math.min(3, preferred.length))]

    if (timer !== undefined) return timer
    return messages[choose(stream, messages.length)]
  }
}

/** Events are numbered as in `ActorSpace`: the lowest two bits give the kind, which is 0 for a delivery. */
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
