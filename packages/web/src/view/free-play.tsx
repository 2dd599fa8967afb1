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
 * The page for a run that the student can play, rewind, inspect and change. `player` holds the run (`record`) and the
 * moment that is shown (`at`). `change` runs an action and redraws the page.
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
  const select = (id: string): void => change(() => void (session.selected = id))
  const open = (message: Message): void =>
    change(() => {
      player.isPlaying = false
      session.opened = message
    })

  const { opened, origin } = session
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
          <Stage
            picture={picture}
            record={record}
            at={at}
            since={0}
            scene={origin.challenge}
            focus={[`member ${session.selected}`]}
            select={select}
            selectMessage={open}
            selectedMessage={opened}
            omitted={origin.omitted}
          />
          <div class="history">
            <Lanes
              selectMessage={open}
              player={player}
              goTo={actions.goTo}
              zoom={(steps) => change(() => player.zoomBy(steps))}
            />
            <Story record={record} at={at} goTo={actions.goTo} />
          </div>
        </div>
        {opened !== undefined && <MessageInspector {...props} message={opened} />}
      </main>
      <TimeBar player={player} actions={actions} />
    </>
  )
}

/** The latest key event with its explanation, and below it whether the cluster can still make progress. */
function Headline({ player: { record, at }, goTo }: FreePlayProps & Pick<TimeActions, 'goTo'>): JSX.Element {
  const event = headlineAt(record, at)
  const { phrase, why } = event ?? record.lens.beginning
  const isViolated = at >= (record.violation?.at ?? Infinity)
  // A replay file from `synod exercise` marks the step at which the student's code broke a rule.
  const mistake = record.story.find((each) => each.isMistake === true && each.at < at && each !== event)
  const quorumStatus = isViolated ? undefined : quorumStatusAt(record, at)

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
        <p class={quorumStatus.together < quorumStatus.needed ? 'strength stopped' : 'strength'}>
          {quorumStatusText(quorumStatus)}
        </p>
      )}
    </div>
  )
}

/** A checkbox for each rule of the protocol that the student can switch off. */
function Rules({ session, player, change }: FreePlayProps): JSX.Element | null {
  // The basic protocol's rules come first, and then those of each extension.
  const planRules = [...rules]
    .filter(([, rule]) => hasRule(player.plan, rule))
    .toSorted(([, a], [, b]) => (a.extension ?? '').localeCompare(b.extension ?? ''))
  if (planRules.length === 0) return null

  return (
    <section class="rules">
      <h2>Rules (switch one off to replay without it)</h2>
      {planRules.map(([name, { text, extension }]) => {
        const edit = toggleRule(player, name)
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
