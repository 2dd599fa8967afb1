import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { SuspectingLook } from '../../lenses/parts/suspicions.ts'
import { phrase, type Phrase } from '../../recording/phrase.ts'
import { lookAt, type Recorded, type StateSample } from '../../recording/recording.ts'
import { Words } from '../../view/words.tsx'
import type { PictureProps } from '../picture.ts'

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
 * The failure detectors' view `history`: for each member, a timeline of when each running member suspected it.
 * Completeness and accuracy are claims about how these timelines end.
 *
 * A lesson can highlight `about ID`, with `suspected-by-one`, `suspected-by-all` or `trusted-by-all` if that is so now.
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
      <p class="key">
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

/** The timelines about one member. A suspicion is drawn as a mistake, and painted over where the member was down. */
function About({ record, at, part, id }: PictureProps & { readonly id: NodeId }): JSX.Element {
  // A look is a member's visible state, and is undefined while it is down. A period that ends at `at` still lasts.
  const crashes = periodsOf(record, id, at, (look) => look === undefined)
  const currentCrash = crashes.find(({ end }) => end === at)

  const suspects = (look: StateSample['look']): boolean =>
    (look as SuspectingLook | undefined)?.suspected.includes(id) === true
  const tracks = record.members
    .filter((observer) => observer !== id && lookAt(record, observer, at) !== undefined)
    .map((observer) => ({ observer, periods: periodsOf(record, observer, at, suspects) }))
  const [name, verdict] = verdictOf(tracks, at)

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
            {periods.map((period) => bar('wrongly', period))}
            {periods.flatMap(({ start, end }) =>
              crashes.map((down) =>
                bar('rightly', { start: Math.max(start, down.start), end: Math.min(end, down.end) }),
              ),
            )}
          </span>
        </p>
      ))}
    </div>
  )
}

/** Sums up who suspects the member now. `name` is a CSS class, and a name that a lesson can highlight. */
function verdictOf(tracks: readonly Track[], at: number): readonly [name: string, words: Phrase] {
  const ends = tracks.map(({ periods }) => periods.at(-1)?.end ?? 0)
  const suspecting = tracks.filter((_, i) => ends[i] === at && at > 0).map(({ observer }) => observer)
  const since = Math.round(Math.max(0, ...ends))

  if (suspecting.length === 0) return ['trusted-by-all', phrase`trusted by all${since > 0 ? ` since ${since} ms` : ''}`]
  if (suspecting.length === tracks.length) return ['suspected-by-all', phrase`suspected by all`]
  return [suspecting.length === 1 ? 'suspected-by-one' : '', phrase`suspected by ${suspecting}`]
}

/** The periods up to `at` in which a member's look meets a condition. */
function periodsOf(
  record: Recorded,
  id: NodeId,
  at: number,
  holds: (look: StateSample['look']) => boolean,
): readonly Period[] {
  const states = record
    .samples(id)
    .filter((sample) => sample.at <= at)
    .map(({ at: start, look }) => ({ start, isOn: holds(look) }))
  const changes = states.filter(({ isOn }, i) => isOn !== states[i - 1]?.isOn)
  return changes.flatMap(({ start, isOn }, i) => (isOn ? [{ start, end: changes[i + 1]?.start ?? at }] : []))
}
