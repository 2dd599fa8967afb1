import type { ComponentChildren, JSX } from 'preact'
import type { ValenceScheduler } from '../lenses/flp.ts'
import type { PaxosLook } from '../lenses/paxos/look.ts'
import { phrase, type Phrase } from '../recording/phrase.ts'
import { lastLookAt } from '../recording/recording.ts'
import { hueOf } from '../view/hues.ts'
import { Words } from '../view/words.tsx'
import { Picture as Paxos } from './paxos.tsx'
import type { PictureProps } from './picture.ts'
import './valence.css'

/** In a view's props, `at` is a whole step of the run. */
interface ViewProps extends PictureProps {
  readonly scheduler: ValenceScheduler
}

/** How many earlier configurations are shown while the scheduler works around a message. */
const earlierMax = 3

/** The views that a step of the lesson can choose by name. The default is `LatestSteps`. */
const views: Readonly<Record<string, (props: ViewProps) => JSX.Element>> = {
  inputs: Inputs,
  run: WholeRun,
  'no-detour': NoDetour,
  'two-members': TwoMembers,
  'one-member': OneMember,
}

/**
 * The playground's picture for the lesson on the FLP impossibility result.
 *
 * A configuration is a state of the whole system. It is bivalent if both 0 and 1 can still be decided, and otherwise
 * 0-valent or 1-valent. The picture has a column for each of the three kinds, called a zone: `only-0`, `both` and
 * `only-1`. An element is placed in a zone by having its name as a CSS class.
 *
 * The scheduler is the adversary that keeps the run bivalent. For each step, `scheduler.junction(step)` returns the
 * event that it has `taken`, any event that it has `held` back, and the `futures`: the values that can still be
 * decided.
 *
 * The default view and the views `run` and `inputs` show the real run and its possible starts. The views `no-detour`,
 * `two-members` and `one-member` are fixed drawings for the proof of the paper's Lemma 3.
 *
 * `part(...names)` names an element, and returns a CSS class if the lesson highlights it. The names are
 * `state-STEP ZONE`, `inputs-BITS ZONE`, `held-STEP ZONE`, `taken-STEP`, `future ZONE by-IDS`, `order ZONE` and
 * `contradiction`.
 */
export function Picture(props: PictureProps): JSX.Element {
  // Outside of a lesson there is no `scene`, and the run may be long. The scheduler's searches would then block the
  // page, so show the ordinary picture of Paxos.
  if (props.scene === undefined) return <Paxos {...props} />

  const View = views[props.scene.view ?? ''] ?? LatestSteps
  return (
    <div class="valence" style={{ '--zero': hueOf('0'), '--one': hueOf('1') }}>
      <div class="valence-row valence-zones">
        <p class="only-0">
          <b>0-valent</b>only 0 can be decided
        </p>
        <p class="both">
          <b>bivalent</b>0 and 1 are both possible
        </p>
        <p class="only-1">
          <b>1-valent</b>only 1 can be decided
        </p>
      </div>
      <View {...props} at={Math.floor(props.at)} scheduler={props.record.scheduler as ValenceScheduler} />
    </div>
  )
}

/** `value` is the only value that can still be decided, or undefined if both can. */
function zoneOf(value: string | undefined): string {
  return value === undefined ? 'both' : `only-${value}`
}

/** Includes both ends. */
function range(from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, i) => from + i)
}

/** The current configuration, the recent ones in which an event was held back, and the decisions that are possible. */
function LatestSteps(props: ViewProps): JSX.Element {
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

interface EdgeProps {
  readonly words: Phrase | undefined
  readonly labelClass?: string
}

/** An arrow from one configuration to the next, labeled with the event. */
function Edge({ words = [], labelClass = '' }: EdgeProps): JSX.Element {
  return (
    <p class="valence-edge">
      <span class={labelClass}>
        <Words of={words} />
      </span>
    </p>
  )
}

/** A 0 or a 1 in its color, or a dash if there is no value. */
function Bit({ value = '' }: { readonly value: string | undefined }): JSX.Element {
  return value === '' ? (
    <span>–</span>
  ) : (
    <b class="valence-bit" style={{ '--hue': hueOf(value) }}>
      {value}
    </b>
  )
}

/** A table of each member's Paxos state at one step, in the column of its zone. */
function Configuration({ record, scheduler, at, part }: ViewProps): JSX.Element {
  const { members } = record
  const { futures = [] } = scheduler.junction(at) ?? {}
  const zone = zoneOf(futures.length === 1 ? futures[0]?.value : undefined)
  const looks = members.map((id) => lastLookAt(record, id, at) as PaxosLook | undefined)

  const renderRow = (label: string, cells: ComponentChildren): JSX.Element => (
    <>
      <small>{label}</small>
      {cells}
    </>
  )

  return (
    <div
      class={`valence-state ${zone} ${part(`state-${at}`, zone)}`}
      style={{ gridTemplateColumns: `auto repeat(${members.length}, 1fr)` }}
    >
      {renderRow(
        `step ${at}`,
        members.map((id) => <b>{id}</b>),
      )}
      {at === 0 &&
        renderRow(
          'input',
          looks.map((look) => <Bit value={look?.input} />),
        )}
      {renderRow(
        'promised',
        looks.map((look) => <span>{look?.promised === '' ? '–' : look?.promised}</span>),
      )}
      {renderRow(
        'accepted',
        looks.map((look) => <Bit value={look?.accepted} />),
      )}
    </div>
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
 * Lemma 2: some initial configuration is bivalent. The view changes the members' inputs from 0 to 1, one at a time and
 * from the last member on (000, 001, 011, 111), and draws each configuration in its zone.
 */
function Inputs({ record: { members }, scheduler, part }: ViewProps): JSX.Element {
  const renderStart = (ones: number): JSX.Element => {
    const inputs = '1'.repeat(ones).padStart(members.length, '0')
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

// The next views draw the proof of Lemma 3, which says that any message M can be delivered eventually without ending
// the bivalence. The proof assumes the opposite: whenever M is delivered, it settles the value. Both values are still
// possible, so M settles 1 at some moments and 0 at others. There must then be a single event E that makes the
// difference: "M, then E" settles 1, and "E, then M" settles 0. M and E happen either at two members or at one, and
// both cases lead to a contradiction.

/** The configuration in which the order of M and E would settle the value. */
function Fork({ part }: ViewProps): JSX.Element {
  return (
    <div class="valence-row valence-proof">
      <p class={`valence-exit only-0 ${part('order', 'only-0')}`}>E, then M</p>
      <b class="valence-state both">Which comes first?</b>
      <p class={`valence-exit only-1 ${part('order', 'only-1')}`}>M, then E</p>
    </div>
  )
}

/** Lemma 3's assumption: whenever M is delivered, it leaves the bivalent zone. */
function NoDetour(props: ViewProps): JSX.Element {
  return (
    <>
      {['M is held back', 'M is still held back'].map((text) => (
        <>
          <div class="valence-row valence-proof">
            <p class="valence-state both">{text}</p>
            <p class="valence-exit only-1">M arrives</p>
          </div>
          <Edge words={phrase`another event`} />
        </>
      ))}
      <Fork {...props} />
    </>
  )
}

interface InBothOrdersProps {
  /** What happens next, after either order of M and E. */
  readonly event: Phrase
  /** The state after that event, which is the same on both sides. */
  readonly result: Phrase
  /** The text between the two sides, which says in what way they are the same. */
  readonly reason: Phrase
}

/** Continues both sides of the fork, the 0-valent and the 1-valent one, in the same way. */
function InBothOrders({ event, result, reason }: InBothOrdersProps): JSX.Element {
  const zones = ['only-0', 'only-1']
  return (
    <>
      <div class="valence-row">
        {zones.map((zone) => (
          <div class={zone}>
            <Edge words={event} />
          </div>
        ))}
      </div>
      <div class="valence-row valence-proof">
        {zones.map((zone) => (
          <p class={`valence-state ${zone}`}>
            <span>
              <Words of={result} />
            </span>
          </p>
        ))}
        <p class="valence-same both">
          <Words of={reason} />
        </p>
      </div>
    </>
  )
}

/** Case 1: M and E happen at different members. Then both orders lead to the same configuration. */
function TwoMembers(props: ViewProps): JSX.Element {
  return (
    <>
      <Fork {...props} />
      <InBothOrders
        event={phrase`result`}
        result={phrase`${['a']} saw E, ${['b']} saw M`}
        reason={phrase`the same configuration`}
      />
      <p class={`valence-contradiction ${props.part('contradiction')}`}>
        Contradiction: it is both 0-valent and 1-valent
      </p>
    </>
  )
}

/** Case 2: M and E both happen at b. If b then goes silent, the others must decide without knowing the order. */
function OneMember(props: ViewProps): JSX.Element {
  const others = ['a', 'c']
  return (
    <>
      <Fork {...props} />
      <InBothOrders
        event={phrase`${['b']} goes silent`}
        result={phrase`${others} saw neither`}
        reason={phrase`the same states`}
      />
      <InBothOrders
        event={phrase`they run alone`}
        result={phrase`${others} decide 1`}
        reason={phrase`the same decision`}
      />
      <p class={`valence-contradiction ${props.part('contradiction')}`}>
        Contradiction: 1 is decided on the 0-valent side
      </p>
    </>
  )
}

/** Each message that was held back, and when it was delivered after all. */
function WholeRun(props: ViewProps): JSX.Element {
  const { scheduler, at } = props
  const isHeld = (step: number): boolean => step >= 0 && scheduler.junction(step)?.held !== undefined
  // A detour is a series of steps in which the scheduler holds a message back. These are the first steps of each.
  const starts = range(0, at).filter((step) => isHeld(step) && !isHeld(step - 1))

  const renderDetour = (step: number, i: number): JSX.Element => {
    // `released` is the first step that no longer holds the message. That step delivers it, so the configuration in
    // which it has arrived has the next number.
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
