// The playground's entry point. It opens the page that the URL fragment names, at the start and whenever it changes.

import { render } from 'preact'
import { Session, type Work } from './session/session.ts'
import { App } from './view/app.tsx'
import { tolerateTranslation } from './view/page-translation.ts'
// Several pictures use these style sheets. Each of the others is loaded with its own picture.
import './view/comparison.css'
import './pictures/logs.css'
import './view/ring.css'
import './pictures/state.css'

/** Fetches the run that `synod play FILE` serves beside the page. */
async function fetchServedRun(): Promise<string> {
  const response = await fetch('run.json')
  if (!response.ok) throw new Error('No run is being served. Start one with `synod play FILE`.')
  return response.text()
}

// The session holds what is open: a lesson (`reading`), a run (`player`), or neither. Whenever the student makes a
// move, it passes all moves so far (`work`) to this callback. They go into the browser's history entry, so that they
// survive a reload and the Back button.
const session = new Session((work) => history.replaceState(work, ''))
const pageElement = document.querySelector('#page')
if (pageElement !== null) tolerateTranslation(pageElement)

/**
 * Opens the lesson or run that the URL names. The page is drawn twice: while that is loading, and afterwards. While
 * nothing is open, the page normally lists the lessons. `isStarting` suppresses that list during the very first load.
 */
async function openCurrentUrl(isStarting: boolean): Promise<void> {
  const savedWork = (history.state as Work | null) ?? undefined
  const opening = session.open(location.hash, fetchServedRun, savedWork)
  draw(isStarting)

  await opening
  draw(false)

  const title = session.reading?.lesson.listing.title
  document.title = title === undefined ? 'Synod playground' : `${title} | Synod playground`
  if (session.reading !== undefined || session.player !== undefined) scrollTo(0, 0)
}

function draw(isStarting: boolean): void {
  if (pageElement !== null) render(<App session={session} isStarting={isStarting} />, pageElement)
}

addEventListener('hashchange', () => void openCurrentUrl(/* isStarting */ false))
void openCurrentUrl(/* isStarting */ true)
