import type { JSX } from 'preact'
import type { Edit } from '../session/moves.ts'
import type { FreePlayProps } from './change.ts'

interface EditButtonProps extends FreePlayProps {
  /** The move that the button makes. Its `text` describes it. */
  readonly edit: Edit
  readonly label: string
  /** The key that makes the same move. */
  readonly shortcut?: string
}

/**
 * A button for one of the student's moves, such as crashing a member. If the current challenge forbids the move, the
 * button looks disabled, and its tooltip says why. A touch screen has no tooltips, so the button can still be pressed:
 * `session.edit` then shows the reason instead of making the move.
 */
export function EditButton({ session, change, edit, label, shortcut }: EditButtonProps): JSX.Element {
  const objection = session.objectionTo(edit)
  const description = shortcut === undefined ? edit.text : `${edit.text} (${shortcut})`

  return (
    <button
      type="button"
      class="button"
      aria-disabled={objection !== undefined}
      title={objection ?? description}
      onClick={() => change(() => session.edit(edit))}
    >
      {label}
    </button>
  )
}
