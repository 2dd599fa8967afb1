import { actions, memberEdit } from '../session/actions.ts'
import type { Player } from '../session/player.ts'
import type { Reading } from '../session/reading.ts'
import type { Session } from '../session/session.ts'
import type { Change } from './change.ts'
import { turnTo } from './lesson-page.tsx'

/** What a key does. Undefined if it is not a shortcut. */
type Command = (() => void | Promise<void>) | undefined

/** A selector for the controls that the space bar activates. */
const pressedBySpace = 'button, summary, input:not([type=range])'

/** Listens for the page's keyboard shortcuts. Returns a function that stops listening. */
export function onKey(session: Session, change: Change): () => void {
  const listen = (event: KeyboardEvent): void => {
    const { target, key } = event
    if (event.ctrlKey || event.metaKey || event.altKey || !(target instanceof Element)) return

    // A focused control keeps its own keys.
    const isForControl =
      target.matches('select') ||
      (target.matches('[type=range]') && key.startsWith('Arrow')) ||
      (key === ' ' && target.matches(pressedBySpace))
    if (isForControl || session.isHelpOpen) return

    const { reading, player } = session
    const command = reading ? lessonCommand(reading, key) : player && playCommand(session, player, event)
    if (command === undefined) return

    event.preventDefault()
    change(command)
  }

  addEventListener('keydown', listen)
  return () => removeEventListener('keydown', listen)
}

/** The shortcuts in a lesson, which turn its pages. */
function lessonCommand(reading: Reading, key: string): Command {
  if (key === 'ArrowRight' || key === ' ') return () => turnTo(reading, reading.page + 1)
  return key === 'ArrowLeft' ? () => turnTo(reading, reading.page - 1) : undefined
}

/** The shortcuts in free play. With Shift, an arrow key skips to the next or previous key event. */
function playCommand(session: Session, player: Player, { key, shiftKey }: KeyboardEvent): Command {
  const step = (direction: 1 | -1) => (): Promise<void> => {
    player.isPlaying = false
    return player.step(direction, shiftKey)
  }

  // The digits select a member.
  const member = player.record.members[Number(key) - 1]
  if (member !== undefined) return () => void (session.selected = member)

  const action = actions.find((each) => each.key === key)
  const edit = action && memberEdit(player, action, session.selected)
  if (edit !== undefined) return () => session.edit(edit)

  switch (key) {
    case ' ':
      return () => void (player.isPlaying = !player.isPlaying)
    case 'ArrowRight':
      return step(1)
    case 'ArrowLeft':
      return step(-1)
    case '+':
      return () => player.zoomBy(1)
    case '-':
      return () => player.zoomBy(-1)
    case '?':
      return () => void (session.isHelpOpen = true)
    case 'Escape':
      return () => void (session.opened = undefined)
    case 'z':
      return () => session.undo()
    default:
      return undefined
  }
}
