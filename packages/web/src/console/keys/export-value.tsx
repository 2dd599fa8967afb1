import type { JSX } from 'preact'
import { useLayoutEffect, useMemo, useState } from 'preact/hooks'
import type { KeyValue } from '../api.ts'
import { bytesOf } from '../bytes.ts'
import { shownKey } from '../key-text.ts'
import { valueText } from './value-text.ts'

/** Buttons that copy or download a value exactly as it is stored, also if the page formats or shortens it. */
export function ExportValue({ kv: { key, value = '' } }: { readonly kv: KeyValue }): JSX.Element {
  // Undefined for a binary value, which can be downloaded but not copied.
  const text = useMemo(() => valueText(bytesOf(value)), [value])
  const [outcome, setOutcome] = useState('')
  useLayoutEffect(() => setOutcome(''), [value])

  const copyAndReport = (content: string): void =>
    void copy(content).then(
      () => setOutcome('Copied.'),
      () => setOutcome('The browser refused to copy. Download the value instead.'),
    )

  const download = (): void => {
    const link = document.createElement('a')
    link.href = URL.createObjectURL(new Blob([bytesOf(value).slice()], { type: 'application/octet-stream' }))
    // The file is named after the key's last non-empty segment, cut to its last 100 characters.
    const lastSegment = shownKey(bytesOf(key)).split('/').findLast(Boolean)
    link.download = lastSegment?.slice(-100) ?? 'value'
    link.click()
    URL.revokeObjectURL(link.href)
  }

  return (
    <>
      {text !== undefined && (
        <button type="button" class="plain" onClick={() => copyAndReport(text)}>
          Copy
        </button>
      )}
      <button type="button" class="plain" onClick={download}>
        Download
      </button>
      <span class="summary" aria-live="polite">
        {outcome}
      </span>
    </>
  )
}

/**
 * Copies text to the clipboard. The modern Clipboard API exists only on secure pages, and the console may be served
 * over plain HTTP. So this first tries the older `copy` command, and supplies the text from that command's event.
 */
async function copy(text: string): Promise<void> {
  const fill = (event: ClipboardEvent): void => {
    event.clipboardData?.setData('text/plain', text)
    event.preventDefault()
  }

  document.addEventListener('copy', fill)
  // oxlint-disable-next-line typescript/no-deprecated -- a page that is served over plain HTTP has no `navigator.clipboard`
  const isCopied = document.execCommand('copy')
  document.removeEventListener('copy', fill)

  if (!isCopied) await navigator.clipboard.writeText(text)
}
