import type { JSX } from 'preact'
import { phrase } from '../../recording/phrase.ts'
import { Words } from '../../view/words.tsx'
import { Bit, Configuration } from './configuration.tsx'
import { Edge, zoneOf, type ViewProps } from './zones.tsx'

// Three views of the playground's picture of FLP, the proof that an unlucky order of messages can delay consensus
// forever.
//
// A _configuration_ is a state of the whole system. Each is drawn in a column, its _zone_, by the values that can still
// be decided from it: `only-0`, `both` or `only-1`. A configuration in the zone `both` is called _bivalent_.
//
// The scheduler is an adversary that keeps the run bivalent. For each step, `scheduler.junction(step)` returns the
// event that it has `taken`, any event that it has `held` back, and the `futures`: the values that can still be
// decided, each with the members (`actors`) that could decide it.
//
// `at` is the step to show. `part(...names)` names an element, and returns a CSS class if the lesson highlights it.
// `Edge` draws a labeled arrow between two configurations. A `phrase` is a text in which member names are highlighted.

/** How many earlier configurations are shown while the scheduler works around a message. */
const earlierMax = 3

/** Includes both ends. */
function range(from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, i) => from + i)
}

/** The current configuration, the recent ones in which an event was held back, and the decisions that are possible. */
export function LatestSteps(props: ViewProps): JSX.Element {
  const { scheduler, at, part } = props

  // Start at the first recent step in which an event was held back. If there is none, show only the current step.
  const recentSteps = range(Math.max(0, at - earlierMax), at)
  const first = recentSteps.find((step) => scheduler.junction(step)?.held !== undefined) ?? at
  const { futures = [] } = scheduler.junction(at) ?? {}

  return (
    <>
      {range(first, at).map((step) => (
        <>
          {step > 0 && <Edge words={scheduler.junction(step - 1)?.taken} labelClass={part(`taken-${step - 1}`)} />}
          <div class="valence-row">
            <Configuration {...props} at={step} />
            <Held {...props} at={step} />
          </div>
        </>
      ))}
      <div class="valence-row valence-futures">
        {/* A curve from the middle to the left (x = 0) for the value 0, and to the right (x = 2) for the value 1. */}
        <svg class="both" viewBox="0 0 2 2" preserveAspectRatio="none" aria-hidden="true">
          {futures.map(({ value }) => (
            <path class={zoneOf(value)} d={`M1 0Q1 1 ${2 * Number(value)} 1`} />
          ))}
        </svg>
        <small class="both">possible futures</small>
        {futures.map(({ value, actors }) => (
          <p class={`valence-exit ${zoneOf(value)} ${part('future', zoneOf(value), `by-${actors.join('')}`)}`}>
            <span>
              <Words of={phrase`${actors} could`} />
            </span>
            <b class="valence-bit">decide {value}</b>
          </p>
        ))}
      </div>
    </>
  )
}

/** The event that the scheduler holds back at this step, because it would leave the bivalent zone. */
function Held({ scheduler, at, part }: ViewProps): JSX.Element | null {
  const held = scheduler.junction(at)?.held
  if (held === undefined) return null

  const zone = zoneOf(held.value)
  return (
    <p class={`valence-exit ${zone} ${part(`held-${at}`, zone)}`}>
      <span>
        if <Words of={held.event} />
      </span>
      <b>held back</b>
    </p>
  )
}

/**
 * Lemma 2 of the proof: some initial configuration is bivalent. The view changes the members' inputs from 0 to 1, one
 * at a time and from the last member on (000, 001, 011, 111), and draws each configuration in its zone.
 */
export function Inputs({ record: { members }, scheduler, part }: ViewProps): JSX.Element {
  const renderStart = (ones: number): JSX.Element => {
    const inputs = '1'.repeat(ones).padStart(members.length, '0')
    // `outcome` is the only value that can be decided with these inputs, or undefined if both can.
    const zone = zoneOf(scheduler.outcome(inputs))

    return (
      <>
        {ones > 0 && <Edge words={phrase`change ${[members.at(-ones) ?? '']}’s input`} />}
        <div class="valence-row">
          {zone !== 'both' && <i class={`both valence-elbow to-${zone}`} />}
          <div
            class={`valence-state ${zone} ${part(`inputs-${inputs}`, zone)}`}
            style={{ gridTemplateColumns: `repeat(${members.length}, 1fr)` }}
          >
            {members.map((id) => (
              <b>{id}</b>
            ))}
            {members.map((_, i) => (
              <Bit value={inputs[i]} />
            ))}
          </div>
        </div>
      </>
    )
  }

  return <>{range(0, members.length).map(renderStart)}</>
}

/** Each message that was held back, and when it was delivered after all. */
export function WholeRun(props: ViewProps): JSX.Element {
  const { scheduler, at } = props
  const isHeld = (step: number): boolean => step >= 0 && scheduler.junction(step)?.held !== undefined
  // A detour is a series of steps in which the scheduler holds a message back. These are the first steps of each.
  const starts = range(0, at).filter((step) => isHeld(step) && !isHeld(step - 1))

  const renderDetour = (step: number, i: number): JSX.Element => {
    // If the message is held in steps 25 and 26, then step 27 delivers it (`released`), and it has arrived in
    // configuration 28.
    const released = range(step, at - 1).find((later) => !isHeld(later))
    const stepsSincePreviousDetour = step - (starts[i - 1] ?? 0)
    return (
      <>
        <Edge words={phrase`${stepsSincePreviousDetour} steps`} />
        <div class="valence-row">
          <p class="valence-state both">
            <b>step {step}</b>
            <span>{released === undefined ? 'message still held' : `message held until ${released + 1}`}</span>
          </p>
          <Held {...props} at={step} />
        </div>
      </>
    )
  }

  return (
    <>
      {starts.map(renderDetour)}
      <Edge words={phrase`and so on`} />
    </>
  )
}
