import type { JSX } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'

/** The keys of a shortcut are separated by spaces. Each is drawn as a key cap, except for the word "to" in a range. */
const shortcuts: readonly (readonly [keys: string, effect: string])[] = [
  ['Space', 'play or pause'],
  ['← →', 'step back or forward'],
  ['Shift ← →', 'jump to the previous or next key event'],
  ['1 to 9', 'select a member'],
  ['c x i f t', 'crash, cut off, isolate, freeze, or time out the selected member'],
  ['w r', 'write to it, or read from it'],
  ['a d', 'add a member, or remove the selected one'],
  ['z', 'undo'],
  ['+ −', 'zoom the timeline'],
]

/** The list of keyboard shortcuts. Escape closes it. */
export function Help({ close }: { readonly close: () => void }): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => dialog.current?.showModal(), [])

  return (
    <dialog ref={dialog} onClose={close} aria-label="Keys">
      <dl>
        {shortcuts.map(([keys, effect]) => (
          <div>
            <dt>{keys.split(' ').map((key) => (key === 'to' ? ' to ' : <kbd>{key}</kbd>))}</dt>
            <dd>{effect}</dd>
          </div>
        ))}
      </dl>
      <button type="button" class="plain" onClick={() => dialog.current?.close()}>
        Close
      </button>
    </dialog>
  )
}
