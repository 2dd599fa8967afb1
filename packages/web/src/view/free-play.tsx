import type { JSX } from 'preact'
import type { Message } from '../recording/message.ts'
import { isReconfiguringAt, quorumStatusAt, quorumStatusText } from '../recording/quorum-status.ts'
import { rulesOff } from '../recording/rule-switch.ts'
import { toggleRule } from '../session/actions.ts'
import { hasRule, rules } from '../session/rules.ts'
import { Adversary } from './adversary.tsx'
import { ChallengePanel } from './challenge-panel.tsx'
import type { FreePlayProps } from './change.ts'
import { MemberActions, MemberInspector, MessageInspector, MessageList } from './inspector.tsx'
import { Lanes } from './lanes.tsx'
import { Stage } from './stage.tsx'
import { headlineAt, Story } from './story.tsx'
import { TimeBar, type TimeActions } from './time-bar.tsx'
import { Words } from './words.tsx'

/**
 * The page for a simulated run that the student can play, rewind, inspect and change.
 *
 * All panels get the same three props. `player` holds the recorded run (`record`) and the moment that is shown (`at`).
 * `session` holds the rest of the page's state. `change` runs an action that modifies either, and redraws the page.
 */
export function FreePlay(props: FreePlayProps): JSX.Element {
  const { session, player, change } = props
  const { record, at, picture } = player

  const pauseAndMove = (move: () => Promise<void>): void =>
    change(() => {
      player.isPlaying = false
      return move()
    })
  const actions: TimeActions = {
    goTo: (time) => pauseAndMove(() => player.goTo(time)),
    step: (direction, keyEventsOnly) => pauseAndMove(() => player.step(direction, keyEventsOnly)),
    play: (isPlaying) => change(() => void (player.isPlaying = isPlaying)),
    setSpeed: (speed) => change(() => void (player.speed = speed)),
  }
  const selectMember = (id: string): void => change(() => void (session.selected = id))
  const openMessage = (message: Message): void =>
    change(() => {
      player.isPlaying = false
      session.opened = message
    })

  // `origin` says where the run comes from, for example from a lesson's challenge.
  const { opened: openedMessage, origin } = session

  return (
    <>
      <main class="free">
        <div class="controls">
          {origin.challenge !== undefined && <ChallengePanel {...props} challenge={origin.challenge} />}
          <Headline {...props} goTo={actions.goTo} />
          <div class="inspectors">
            {record.scheduler !== undefined && <Adversary scheduler={record.scheduler} step={Math.floor(at)} />}
            <MemberActions {...props} />
            <MemberInspector {...props} />
            <MessageList {...props} />
            <Rules {...props} />
          </div>
        </div>
        <div class="shown">
          {/* A lesson uses `since` to show only what is new in a step. Free play has no steps, so it passes 0. */}
          <Stage
            picture={picture}
            record={record}
            at={at}
            since={0}
            scene={origin.challenge}
            focus={[`member ${session.selected}`]}
            select={selectMember}
            selectMessage={openMessage}
            selectedMessage={openedMessage}
            omitted={origin.omitted}
          />
          <div class="history">
            <Lanes
              selectMessage={openMessage}
              player={player}
              goTo={actions.goTo}
              zoom={(steps) => change(() => player.zoomBy(steps))}
            />
            <Story record={record} at={at} goTo={actions.goTo} />
          </div>
        </div>
        {openedMessage !== undefined && <MessageInspector {...props} message={openedMessage} />}
      </main>
      <TimeBar player={player} actions={actions} />
    </>
  )
}

/**
 * The latest key event, such as an election, with its explanation. Notes follow below it (CSS class `strength`): a
 * mistake in the student's code, a membership change in progress, and whether the cluster can still make progress.
 */
function Headline({ player: { record, at }, goTo }: FreePlayProps & Pick<TimeActions, 'goTo'>): JSX.Element {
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

/** A checkbox for each rule of the protocol that the student can switch off. */
function Rules({ session, player, change }: FreePlayProps): JSX.Element | null {
  // `rules` has the rules of all protocols. Keep those that apply to this run's settings (its plan). A basic rule has
  // no `extension` and sorts first. The rules of each extension, such as Pre-Vote, follow together.
  const planRules = [...rules]
    .filter(([, rule]) => hasRule(player.plan, rule))
    .toSorted(([, a], [, b]) => (a.extension ?? '').localeCompare(b.extension ?? ''))
  if (planRules.length === 0) return null

  return (
    <section class="rules">
      <h2>Rules (switch one off to replay without it)</h2>
      {planRules.map(([name, { text, extension }]) => {
        const edit = toggleRule(player, name)
        // The current challenge may forbid the switch. The objection says why.
        const objection = session.objectionTo(edit)
        return (
          <label title={objection}>
            <input
              type="checkbox"
              checked={!rulesOff(player.plan).includes(name)}
              disabled={objection !== undefined}
              onChange={() => change(() => session.edit(edit))}
            />
            <span>
              {text} {extension !== undefined && <small>Extension: {extension}</small>}
            </span>
          </label>
        )
      })}
    </section>
  )
}
