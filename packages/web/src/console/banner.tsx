import type { JSX } from 'preact'
import { useEffect } from 'preact/hooks'
import type { Health } from './health.ts'
import ok from './icons/ok.svg'
import outage from './icons/outage.svg'
import warning from './icons/warning.svg'

const icons = { ok, warning, outage }
const titlePrefixes = { warning: 'Warning: ', outage: 'OUTAGE: ' }

/** Shows the cluster's health at the top of the console, in the browser tab's title and in its icon. */
export function Banner({ health, self }: { readonly health: Health; readonly self: string | undefined }): JSX.Element {
  const { level, headline, advice } = health
  const name = self === undefined ? 'Synod' : `${self} · Synod`
  const title = level === 'ok' ? name : `${titlePrefixes[level]}${headline} · ${name}`

  useEffect(() => {
    const icon = document.querySelector('link[rel=icon]')
    document.title = title
    icon?.setAttribute('href', icons[level])
    return () => {
      document.title = 'Synod console'
      icon?.setAttribute('href', icons.ok)
    }
  }, [title, level])

  return (
    <section class={`banner ${level}`} aria-live="polite">
      {/* All icons are loaded in advance, because a member that is down cannot serve one. */}
      {Object.entries(icons).map(([shown, url]) => (
        <img src={url} alt="" hidden={shown !== level} />
      ))}
      <div>
        <h1>{headline}</h1>
        <p>{advice}</p>
      </div>
    </section>
  )
}
