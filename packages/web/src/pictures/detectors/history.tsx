import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { SuspectingLook } from '../../lenses/parts/suspicions.ts'
import { phrase, type Phrase } from '../../recording/phrase.ts'
import { lookAt, type Recorded, type StateSample } from '../../recording/recording.ts'
import { Words } from '../../view/words.tsx'
import type { PictureProps } from '../picture.ts'
import './history.css'

interface Period {
  readonly start: number
  readonly end: number
}

/** One member's suspicions of another. */
interface Track {
  readonly observer: NodeId
  readonly periods: readonly Period[]
}

/**
 * A view in the playground's picture for failure detectors. For each member, it draws timelines of when the other
 * members suspected it, from the start of the run to the moment `at`. A detector's completeness and accuracy are claims
 * about how these timelines end.
 *
 * A lesson can highlight a member's timelines as `about ID`, or by their current verdict, such as `trusted-by-all`.
 */
export function History(props: PictureProps): JSX.Element {
  return (
    <div class="suspicion-history">
      <p class="history-track history-axis">
        <span />
        <span>
          <span>0</span>
          <span>time →</span>
          <span>{Math.round(props.at)} ms</span>
        </span>
      </p>
      {props.record.members.map((id) => (
        <About {...props} id={id} />
      ))}
      <p class="key" translate>
        <span>
          <i class="trusting" /> trusts it
        </span>
        <span>
          <i class="rightly" /> suspects it, correctly
        </span>
        <span>
          <i class="wrongly" /> suspects it by mistake
        </span>
      </p>
    </div>
  )
}

/** The timelines about one member: one for each other member that is running. */
function About({ record, at, part, id }: PictureProps & { readonly id: NodeId }): JSX.Element {
  // A look is a member's visible state, and is undefined while the member is down.
  const crashes = periodsOf(record, id, at, (look) => look === undefined)
  const currentCrash = crashes.find(({ end }) => end === at)

  const suspects = (look: StateSample['look']): boolean =>
    (look as SuspectingLook | undefined)?.suspected.includes(id) === true
  const tracks = record.members
    .filter((observer) => observer !== id && lookAt(record, observer, at) !== undefined)
    .map((observer) => ({ observer, periods: periodsOf(record, observer, at, suspects) }))
  const { name, words: verdict } = verdictOf(tracks, at)

  // Draws nothing for an empty period.
  const bar = (style: string, { start, end }: Period): JSX.Element | false =>
    start < end && (
      <i class={style} style={{ left: `${(100 * start) / at}%`, width: `${(100 * (end - start)) / at}%` }} />
    )

  return (
    <div class={`history-about ${part('about', id, name)}`}>
      <p class="history-title">
        <b>
          <Words
            of={
              currentCrash
                ? phrase`${[id]} crashed at ${Math.round(currentCrash.start)} ms`
                : phrase`${[id]} is running`
            }
          />
        </b>
        <span class={name}>
          <Words of={verdict} />
        </span>
      </p>
      {tracks.map(({ observer, periods }) => (
        <p class="history-track">
          <span>{observer}’s view</span>
          <span class="trusting">
            {/* Each suspicion is drawn as a mistake, and then painted over as correct where the member was down. */}
            {periods.map((suspicion) => bar('wrongly', suspicion))}
            {periods.flatMap((suspicion) => crashes.map((crash) => bar('rightly', overlapOf(suspicion, crash))))}
          </span>
        </p>
      ))}
    </div>
  )
}

/** If the periods do not overlap, the result ends before it starts. */
function overlapOf(one: Period, other: Period): Period {
  return { start: Math.max(one.start, other.start), end: Math.min(one.end, other.end) }
}

/** Who suspects a member now. */
interface Verdict {
  /** A CSS class, which is also a name that a lesson can highlight. Empty if several suspect it, but not all. */
  readonly name: string
  readonly words: Phrase
}

function verdictOf(tracks: readonly Track[], at: number): Verdict {
  // 0 stands for an observer that has never suspected the member. At time 0, that must not look like a suspicion now.
  const lastSuspectedAt = ({ periods }: Track): number => periods.at(-1)?.end ?? 0
  const suspecting = tracks.filter((track) => at > 0 && lastSuspectedAt(track) === at).map(({ observer }) => observer)

  if (suspecting.length === 0) {
    const since = Math.round(Math.max(0, ...tracks.map(lastSuspectedAt)))
    return { name: 'trusted-by-all', words: phrase`trusted by all${since > 0 ? ` since ${since} ms` : ''}` }
  }
  if (suspecting.length === tracks.length) return { name: 'suspected-by-all', words: phrase`suspected by all` }
  return { name: suspecting.length === 1 ? 'suspected-by-one' : '', words: phrase`suspected by ${suspecting}` }
}

/** The periods up to `at` in which a member's look meets a condition. A period that still lasts ends at `at`. */
function periodsOf(
  record: Recorded,
  id: NodeId,
  at: number,
  condition: (look: StateSample['look']) => boolean,
): readonly Period[] {
  const states = record
    .samples(id)
    .filter((sample) => sample.at <= at)
    .map(({ at: start, look }) => ({ start, isMet: condition(look) }))

  // A period starts when the condition becomes true, and ends at the next change.
  const changes = states.filter(({ isMet }, i) => isMet !== states[i - 1]?.isMet)
  return changes.flatMap(({ start, isMet }, i) => (isMet ? [{ start, end: changes[i + 1]?.start ?? at }] : []))
}
