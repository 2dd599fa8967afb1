import type { JSX } from 'preact'
import { isReconfiguringAt, quorumStatusAt, quorumStatusText } from '../recording/quorum-status.ts'
import type { FreePlayProps } from './change.ts'
import { headlineAt } from './story.tsx'
import type { TimeActions } from './time-bar.tsx'
import { Words } from './words.tsx'

// The text at the top of free play. `record` is the recorded run, and `at` is the moment that is shown.

/**
 * The latest key event, such as an election, with its explanation. Notes follow below it (CSS class `strength`): a
 * mistake in the student's code, a membership change in progress, and whether the cluster can still make progress.
 */
export function Headline({ player: { record, at }, goTo }: FreePlayProps & Pick<TimeActions, 'goTo'>): JSX.Element {
  // Before the first key event, show the protocol's opening text. The lens is the playground's view of a protocol.
  const event = headlineAt(record, at)
  const { phrase, why } = event ?? record.lens.beginning

  // A replay file from `synod exercise` marks the step at which the student's code broke a rule. Once the headline has
  // moved on from that step, a note leads back to it.
  const mistake = record.story.find((each) => each.isMistake === true && each.at < at && each !== event)

  // Once an invariant is violated, a note about the violation replaces the notes about the cluster.
  const isViolated = at >= (record.violation?.at ?? Infinity)
  const quorumStatus = isViolated ? undefined : quorumStatusAt(record, at)
  const lacksQuorum = quorumStatus !== undefined && quorumStatus.together < quorumStatus.needed

  return (
    <div>
      <div class="headline" aria-live="polite">
        <h1>
          <Words of={phrase} />
        </h1>
        <p>
          <Words of={why ?? []} />
        </p>
      </div>
      {mistake !== undefined && (
        <p class="strength">
          <b>
            <Words of={mistake.phrase} />
          </b>{' '}
          <button type="button" onClick={() => goTo(mistake.at)}>
            Go back to the mistake
          </button>
        </p>
      )}
      {!isViolated && isReconfiguringAt(record, at) && (
        <p class="strength">
          One membership change at a time: until the current one is committed, no other member can be added or removed.
        </p>
      )}
      {isViolated && (
        <p class="strength">
          {record.isOver && at >= record.now ? 'The run ends here.' : 'The run continues.'}{' '}
          {event !== undefined && event.at < at && (
            <button type="button" onClick={() => goTo(event.at)}>
              Go back to the damage
            </button>
          )}
        </p>
      )}
      {quorumStatus !== undefined && (
        <p class={lacksQuorum ? 'strength stopped' : 'strength'}>{quorumStatusText(quorumStatus)}</p>
      )}
    </div>
  )
}
