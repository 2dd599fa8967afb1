import type { JSX } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import { messageOf, type Session } from '../session/session.ts'
import type { Seek } from '../session/slices.ts'
import { useAnimation } from './animation.ts'
import type { Change, FreePlayProps } from './change.ts'
import { FrontPage } from './front-page.tsx'
import { Help } from './help.tsx'
import { listenForShortcuts } from './keys.ts'
import { LessonPage } from './lesson-page.tsx'
import { momentText } from './moment-text.ts'
import { TopBar } from './top-bar.tsx'

/**
 * The playground's root component. The session holds all state: `reading` is set while a lesson is open, and `player`
 * during free play. With neither, the front page is shown. `isStarting` is true while the first URL is being opened, so
 * that the front page does not flash by.
 */
export function App({ session, isStarting }: { readonly session: Session; readonly isStarting: boolean }): JSX.Element {
  const redraw = useRedraw()
  useAnimation(session, redraw)
  const { reading, player } = session

  // The session is a plain mutable object, which Preact does not observe. Components therefore modify it through
  // `change`, which redraws the page afterwards.
  const change: Change = (act) => {
    const done = act()
    redraw()
    if (done instanceof Promise) void done.then(redraw)
  }

  useLayoutEffect(() => listenForShortcuts(session, change), [session])

  // `seek` is set while a run is being simulated, which has a progress bar. Any other wait shows only "Loading…".
  const isLoadingWithoutProgress = session.isLoading && session.seek === undefined

  return (
    <>
      <TopBar session={session} redraw={redraw} />
      {reading !== undefined && <LessonPage reading={reading} change={change} />}
      {player !== undefined && <LazyFreePlay session={session} player={player} change={change} />}
      {reading === undefined && player === undefined && !isStarting && <FrontPage />}
      {isLoadingWithoutProgress ? <Loading /> : <Progress seek={session.seek} />}
      {session.isHelpOpen && <Help close={() => change(() => void (session.isHelpOpen = false))} />}
    </>
  )
}

/** Returns a function that renders the calling component again, by changing a counter that nothing reads. */
function useRedraw(): () => void {
  const [, setRedrawCount] = useState(0)
  return () => setRedrawCount((count) => count + 1)
}

/** Shows free play once its code has been downloaded. A lesson does not need that code, so it is loaded on demand. */
function LazyFreePlay(props: FreePlayProps): JSX.Element | undefined {
  const { session, change } = props
  const [loaded, setLoaded] = useState<{ readonly FreePlay: (given: FreePlayProps) => JSX.Element }>()

  useLayoutEffect(() => {
    import('./free-play.tsx').then(setLoaded, (error: unknown) =>
      change(() => void (session.notice = messageOf(error))),
    )
  }, [session])

  if (loaded !== undefined) return <loaded.FreePlay {...props} />
  // A failed download has set the notice, which the top bar displays.
  return session.notice === '' ? <Loading /> : undefined
}

function Loading(): JSX.Element {
  return (
    <p class="progress" role="status">
      Loading…
    </p>
  )
}

/**
 * Shows how far the simulator has come on its way from the time `from` to the time `to`. The style sheet delays the
 * bar, so that a short simulation shows nothing.
 */
function Progress({ seek }: { readonly seek: Seek | undefined }): JSX.Element | null {
  if (seek === undefined) return null
  const { record, from, to } = seek
  return (
    <label class="progress" role="status">
      Simulating up to {momentText(record, to)}
      <progress max={to - from} value={record.now - from} />
    </label>
  )
}
