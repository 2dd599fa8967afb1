import type { ComponentChildren, JSX } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'

interface ConfirmProps {
  readonly label: string
  readonly confirmLabel: string
  readonly action: () => Promise<void>
  /** What the user is asked to confirm. */
  readonly children: ComponentChildren
}

/**
 * A button that asks before it acts. The focus stays on the harmless choice. Give it a `key` that changes with the value
 * that the action would destroy: that withdraws an open question, which was about another value.
 */
export function Confirm({ label, confirmLabel, action, children }: ConfirmProps): JSX.Element {
  const [state, setState] = useState<'closed' | 'open' | 'busy'>('closed')
  const isOpen = state !== 'closed'

  // Opening or closing the question removes the button that had the focus, so the focus must be moved. It goes to the
  // button that does no harm: "Cancel" while the question is open, and the original button afterwards. `wasOpen` keeps
  // the first render from taking the focus.
  const harmlessButton = useRef<HTMLButtonElement>(null)
  const wasOpen = useRef(false)
  useLayoutEffect(() => {
    if (isOpen || wasOpen.current) harmlessButton.current?.focus()
    wasOpen.current = isOpen
  }, [isOpen])

  const confirm = async ({ detail: clicks }: MouseEvent): Promise<void> => {
    // The question moves other content, so the second half of a double click could land on this button.
    if (clicks > 1) return

    setState('busy')
    await action()
    setState('closed')
  }

  const cancelAtEscape = ({ key }: KeyboardEvent): void => {
    if (key === 'Escape') setState('closed')
  }

  if (!isOpen)
    return (
      <button type="button" class="plain" ref={harmlessButton} onClick={() => setState('open')}>
        {label}
      </button>
    )

  return (
    <div class="confirm" role="group" aria-label={`${confirmLabel}?`}>
      {children}
      <button type="button" class="plain danger" disabled={state === 'busy'} onClick={(event) => void confirm(event)}>
        {confirmLabel}
      </button>
      <button
        type="button"
        class="plain"
        ref={harmlessButton}
        onClick={() => setState('closed')}
        onKeyDown={cancelAtEscape}
      >
        Cancel
      </button>
    </div>
  )
}
