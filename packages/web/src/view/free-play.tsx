import type { JSX } from 'preact'
import { quorumStatusAt, quorumStatusText } from '../recording/quorum-status.ts'
import { switchOff } from '../session/actions.ts'
import { rules } from '../session/rules.ts'
import { Adversary } from './adversary.tsx'
import type { FreePlayProps } from './change.ts'
import { MemberInspector, MessageInspector } from './inspector.tsx'
import { Lanes } from './lanes.tsx'
import { Stage } from './stage.tsx'
import { headlineAt, Story } from './story.tsx'
import { TimeBar, type TimeActions } from './time-bar.tsx'
import { Prose, Words } from './words.tsx'

/** A run that the student can play, rewind, inspect and change. */
export function FreePlay(props: FreePlayProps): JSX.Element {
  const { session, player, change } = props
  const { record, at, picture } = player
  const paused = (move: () => Promise<void>): void =>
    change(() => {
      player.isPlaying = false
      return move()
    })
  const actions: TimeActions = {
    goTo: (time) => paused(() => player.goTo(time)),
    step: (direction, keyEventsOnly) => paused(() => player.step(direction, keyEventsOnly)),
    play: (isPlaying) => change(() => void (player.isPlaying = isPlaying)),
    setSpeed: (speed) => change(() => void (player.speed = speed)),
  }
  const select = (id: string): void => change(() => void (session.selected = id))
  return (
    <>
      <main class="free">
        <div class="controls">
          <Headline {...props} />
          <div class="inspectors">
            {record.scheduler !== undefined && <Adversary scheduler={record.scheduler} step={Math.floor(at)} />}
            <MemberInspector {...props} />
            <Rules {...props} />
            <MessageInspector {...props} />
          </div>
        </div>
        <div class="shown">
          <Stage
            picture={picture}
            record={record}
            at={at}
            since={0}
            focus={[`member ${session.selected}`]}
            select={select}
          />
          <div class="history">
            <Lanes player={player} goTo={actions.goTo} zoom={(steps) => change(() => player.zoomBy(steps))} />
            <Story record={record} at={at} goTo={actions.goTo} />
          </div>
        </div>
      </main>
      <TimeBar player={player} actions={actions} />
    </>
  )
}

/** The challenge, if there is one, and the latest key event with its explanation. */
function Headline({ session, player: { record, at } }: FreePlayProps): JSX.Element {
  const { phrase, why } = headlineAt(record, at) ?? record.lens.beginning
  const { challenge } = session.origin
  const { isSolved } = session
  const quorumStatus = quorumStatusAt(record, at)
  return (
    <div>
      {challenge !== undefined && (
        <p class={isSolved ? 'challenge solved' : 'challenge'} role="status">
          <b>{isSolved ? '✓ Solved:' : 'Challenge:'}</b> <Prose text={challenge.text} />
        </p>
      )}
      <div class="headline" aria-live="polite">
        <h1>
          <Words of={phrase} />
        </h1>
        <p>
          <Words of={why ?? []} />
        </p>
      </div>
      {quorumStatus !== undefined && (
        <p class={quorumStatus.together < quorumStatus.needed ? 'strength stopped' : 'strength'}>
          {quorumStatusText(quorumStatus)}
        </p>
      )}
    </div>
  )
}

function Rules({ session, player: { plan }, change }: FreePlayProps): JSX.Element | null {
  const own = [...rules].filter(([, { protocol }]) => protocol === plan?.protocol)
  if (own.length === 0) return null
  return (
    <section class="rules">
      <h2>Rules (switch one off to replay without it)</h2>
      {own.map(([name, { text }]) => (
        <label>
          <input
            type="checkbox"
            checked={plan?.without !== name}
            onChange={({ currentTarget }) => change(() => switchOff(session, currentTarget.checked ? undefined : name))}
          />
          {text}
        </label>
      ))}
    </section>
  )
}
