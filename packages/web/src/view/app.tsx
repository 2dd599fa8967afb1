import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useState } from 'preact/hooks'
import { messageOf, type Session } from '../session/session.ts'
import type { Seek } from '../session/slices.ts'
import type { Change, FreePlayProps } from './change.ts'
import { FrontPage } from './front-page.tsx'
import { Help } from './help.tsx'
import { onKey } from './keys.ts'
import { LessonPage } from './lesson-page.tsx'
import { momentText } from './moment-text.ts'
import { TopBar } from './top-bar.tsx'

/** With reduced motion, a playing run jumps from one moment to the next at this interval, in milliseconds. */
const momentTime = 900
/** One frame advances by at most this many milliseconds, so that a tab that was in the background does not jump. */
const frameTimeMax = 50

/** Returns a function that redraws the page. While something moves, the page is also redrawn on every frame. */
function useFrames(session: Session): () => void {
  const [, setFrameCount] = useState(0)
  const redraw = (): void => setFrameCount((frames) => frames + 1)

  useEffect(() => {
    const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)')
    let frame = requestAnimationFrame(tick)
    let last = performance.now()

    function tick(now: number): void {
      frame = requestAnimationFrame(tick)
      const { reading, player, seek } = session
      const passed = now - last

      // While a run is being simulated, only the progress bar moves.
      if (seek !== undefined) {
        redraw()
        return
      }

      const awaitsNextJump = player?.isPlaying === true && reducedMotion.matches && passed < momentTime / player.speed
      if (awaitsNextJump) return

      last = now
      // Advance a lesson's animation, or else a run that is playing. If neither moves, nothing is redrawn.
      if (reading?.isMoving === true) reading.tick(Math.min(frameTimeMax, passed))
      else if (player?.isPlaying !== true) return
      else if (reducedMotion.matches) void player.skip().then(redraw)
      else player.tick(Math.min(frameTimeMax, passed))
      redraw()
    }

    return () => cancelAnimationFrame(frame)
  }, [session])

  return redraw
}

/**
 * The playground's root component. It shows a lesson, free play or the front page, as the session says. `isStarting` is
 * true while the first URL is being opened, so that the front page does not flash by.
 */
export function App({ session, isStarting }: { readonly session: Session; readonly isStarting: boolean }): JSX.Element {
  const redraw = useFrames(session)
  const { reading, player } = session
  const change: Change = (act) => {
    const done = act()
    redraw()
    if (done instanceof Promise) void done.then(redraw)
  }

  useLayoutEffect(() => onKey(session, change), [session])

  return (
    <>
      <TopBar session={session} redraw={redraw} />
      {reading !== undefined && <LessonPage reading={reading} change={change} />}
      {player !== undefined && <LazyFreePlay session={session} player={player} change={change} />}
      {reading === undefined && player === undefined && !isStarting && <FrontPage />}
      {session.isLoading && session.seek === undefined ? <Loading /> : <Progress seek={session.seek} />}
      {session.isHelpOpen && <Help close={() => change(() => void (session.isHelpOpen = false))} />}
    </>
  )
}

/** Loads the panels and the timeline of free play, which a lesson does not need. */
function LazyFreePlay(props: FreePlayProps): JSX.Element | undefined {
  const { session, change } = props
  const [loaded, setLoaded] = useState<{ readonly FreePlay: (given: FreePlayProps) => JSX.Element }>()
  useLayoutEffect(() => {
    import('./free-play.tsx').then(setLoaded, (error: unknown) =>
      change(() => void (session.notice = messageOf(error))),
    )
  }, [session])

  if (loaded !== undefined) return <loaded.FreePlay {...props} />
  return session.notice === '' ? <Loading /> : undefined
}

function Loading(): JSX.Element {
  return (
    <p class="progress" role="status">
      Loading…
    </p>
  )
}

/** Shows the progress of a simulation. The style sheet delays it, so that short ones show nothing. */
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
