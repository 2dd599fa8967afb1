import { useEffect } from 'preact/hooks'
import type { Session } from '../session/session.ts'

// Drives everything that moves in the playground, from the browser's animation frames.

/** With reduced motion, a playing run jumps from one moment to the next at this interval, in milliseconds. */
const jumpIntervalMs = 900
/** One frame advances by at most this many milliseconds, so that a tab that was in the background does not jump. */
const frameMaxMs = 50

/** On every frame, advances the lesson's animation or the playing run. If nothing moves, nothing is redrawn. */
export function useAnimation(session: Session, redraw: () => void): void {
  useEffect(() => {
    const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)')
    let nextFrame = requestAnimationFrame(onFrame)
    let lastAdvance = performance.now()

    function onFrame(now: number): void {
      nextFrame = requestAnimationFrame(onFrame)

      // `seek` is set while the simulator computes the run up to a requested moment. Only the progress bar moves then.
      if (session.seek !== undefined) {
        redraw()
        return
      }

      const elapsed = now - lastAdvance
      if (reducedMotion.matches && isBetweenJumps(session, elapsed)) return

      lastAdvance = now
      advance(session, { milliseconds: Math.min(frameMaxMs, elapsed), isSmooth: !reducedMotion.matches }, redraw)
    }

    return () => cancelAnimationFrame(nextFrame)
  }, [session])
}

/** Whether a run is playing, and it is too early for its next jump. */
function isBetweenJumps({ player }: Session, msSinceJump: number): boolean {
  return player?.isPlaying === true && msSinceJump < jumpIntervalMs / player.speed
}

interface Frame {
  readonly milliseconds: number
  /** False with reduced motion. A playing run then jumps to its next moment, whatever time has passed. */
  readonly isSmooth: boolean
}

/** `reading` is set while a lesson is open, and `player` during free play. */
function advance({ reading, player }: Session, { milliseconds, isSmooth }: Frame, redraw: () => void): void {
  if (reading?.isMoving === true) {
    reading.tick(milliseconds)
    redraw()
  } else if (player?.isPlaying === true) {
    if (isSmooth) player.tick(milliseconds)
    else void player.skip().then(redraw)
    redraw()
  }
}
