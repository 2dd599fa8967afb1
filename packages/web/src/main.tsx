// The playground's entry point. It opens the page that the URL fragment names, at the start and whenever it changes.

import { render } from 'preact'
import { Session, type Work } from './session/session.ts'
import { App } from './view/app.tsx'

/** Fetches the run that `synod play FILE` serves beside the page. */
async function fetchServedRun(): Promise<string> {
  const response = await fetch('run.json')
  if (!response.ok) throw new Error('No run is being served. Start one with `synod play FILE`.')
  return response.text()
}

// Adds each picture's style sheet to the page's.
import.meta.glob('./pictures/**/*.css', { eager: true })

// The student's moves (`work`) are kept in the browser's history entry, so that they survive a reload and Back.
const session = new Session((work) => history.replaceState(work, ''))
const holder = document.querySelector('#page')

/**
 * `isStarting` is true for the first URL. Until that has opened, the page stays empty instead of listing the lessons.
 */
async function openCurrentUrl(isStarting: boolean): Promise<void> {
  const opening = session.open(location.hash, fetchServedRun, (history.state as Work | null) ?? undefined)
  draw(isStarting)

  await opening
  draw(false)

  const title = session.reading?.lesson.listing.title
  document.title = title === undefined ? 'Synod playground' : `${title} | Synod playground`
  if (session.reading !== undefined || session.player !== undefined) scrollTo(0, 0)
}

function draw(isStarting: boolean): void {
  if (holder !== null) render(<App session={session} isStarting={isStarting} />, holder)
}

addEventListener('hashchange', () => void openCurrentUrl(false))
void openCurrentUrl(true)
