import type { JSX } from 'preact'
import type { Edit } from '../session/actions.ts'
import type { FreePlayProps } from './change.ts'

interface EditButtonProps extends FreePlayProps {
  readonly edit: Edit
  readonly label: string
  readonly shortcut?: string
}

/**
 * A button for one of the student's moves, such as crashing a member. If the current challenge forbids the move, the
 * button looks disabled. It can still be pressed to learn why, because a touch screen has no tooltips.
 */
export function EditButton({ session, change, edit, label, shortcut }: EditButtonProps): JSX.Element {
  const objection = session.objectionTo(edit)
  return (
    <button
      type="button"
      class="button"
      aria-disabled={objection !== undefined}
      title={objection ?? (shortcut === undefined ? edit.text : `${edit.text} (${shortcut})`)}
      onClick={() => change(() => session.edit(edit))}
    >
      {label}
    </button>
  )
}
