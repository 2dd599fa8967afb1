import { actions } from '../session/actions.ts'
import { memberEdit } from '../session/moves.ts'
import type { Player } from '../session/player.ts'
import type { Reading } from '../session/reading.ts'
import type { Session } from '../session/session.ts'
import type { Change } from './change.ts'
import { turnTo } from './lesson-page.tsx'

/** What a key does. Undefined if it is not a shortcut. */
type Command = (() => void | Promise<void>) | undefined

/** A selector for the controls that the space bar activates. */
const pressedBySpace = 'button, summary, input:not([type=range])'

/**
 * Listens for the page's keyboard shortcuts, and runs each through `change`, which redraws the page afterwards. Returns
 * a function that stops listening.
 */
export function listenForShortcuts(session: Session, change: Change): () => void {
  const listen = (event: KeyboardEvent): void => {
    const { target, key } = event
    if (event.ctrlKey || event.metaKey || event.altKey || !(target instanceof Element)) return

    // Some keys belong to the control that has the focus: a slider needs the arrows, and a button the space bar.
    const isForControl =
      target.matches('select') ||
      (target.matches('[type=range]') && key.startsWith('Arrow')) ||
      (key === ' ' && target.matches(pressedBySpace))
    if (isForControl || session.isHelpOpen) return

    const command = commandFor(session, event)
    if (command === undefined) return

    event.preventDefault()
    change(command)
  }

  addEventListener('keydown', listen)
  return () => removeEventListener('keydown', listen)
}

/** `reading` is set while a lesson is open, and `player` during free play. The front page has no shortcuts. */
function commandFor(session: Session, event: KeyboardEvent): Command {
  const { reading, player } = session
  if (reading !== undefined) return lessonCommand(reading, event.key)
  if (player !== undefined) return freePlayCommand(session, player, event)
  return undefined
}

/** The shortcuts in a lesson, which turn its pages. */
function lessonCommand(reading: Reading, key: string): Command {
  if (key === 'ArrowRight' || key === ' ') return () => turnTo(reading, reading.page + 1)
  if (key === 'ArrowLeft') return () => turnTo(reading, reading.page - 1)
  return undefined
}

function freePlayCommand(session: Session, player: Player, { key, shiftKey }: KeyboardEvent): Command {
  // The digit 1 selects the first member, and so on. For any other key, the lookup finds no member.
  const member = player.record.members[Number(key) - 1]
  if (member !== undefined) return () => void (session.selected = member)

  // Each action on the selected member has a letter, such as `c` for a crash. `memberEdit` turns the action into a
  // change to the run.
  const action = actions.find((each) => each.key === key)
  const edit = action && memberEdit(player, action, session.selected)
  if (edit !== undefined) return () => session.edit(edit)

  // With Shift, an arrow key skips to the next or previous important event, such as an election.
  const step = (direction: 1 | -1): Promise<void> => {
    player.isPlaying = false
    return player.step(direction, shiftKey)
  }

  switch (key) {
    case ' ':
      return () => void (player.isPlaying = !player.isPlaying)
    case 'ArrowRight':
      return () => step(1)
    case 'ArrowLeft':
      return () => step(-1)
    case '+':
      return () => player.zoomBy(1)
    case '-':
      return () => player.zoomBy(-1)
    case '?':
      return () => void (session.isHelpOpen = true)
    case 'Escape':
      // Closes the inspector, which shows a network message that the student has opened.
      return () => void (session.opened = undefined)
    case 'z':
      return () => session.undo()
    default:
      return undefined
  }
}
