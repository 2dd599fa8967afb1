import type { JSX } from 'preact'
import { useMemo } from 'preact/hooks'
import type { Message } from '../recording/message.ts'
import { Adversary } from './adversary.tsx'
import { ChallengePanel } from './challenge-panel.tsx'
import type { FreePlayProps } from './change.ts'
import { Headline } from './headline.tsx'
import { MemberActions, MemberInspector } from './inspector.tsx'
import { MessageInspector, MessageList } from './message-inspector.tsx'
import { Lanes } from './lanes.tsx'
import { Rules } from './rule-switches.tsx'
import { Stage } from './stage.tsx'
import { Story } from './story.tsx'
import { TimeBar, type TimeActions } from './time-bar.tsx'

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
  const focus = useFocus(props)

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
            focus={focus}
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
 * The parts of the picture to highlight: the result of a challenge once that is explained, and otherwise the selected
 * member. Each new array scrolls the picture, so playback keeps the same one. The goal gets a new one, because the
 * result may not have been in the picture before.
 */
function useFocus({ session, player }: FreePlayProps): readonly string[] {
  const result = session.isExplained ? session.origin.challenge?.focus : undefined
  const isPastGoal = player.at >= (player.goalTime ?? Infinity)
  const { selected } = session
  return useMemo(() => [...(result ?? [`member ${selected}`])], [result, selected, isPastGoal])
}
