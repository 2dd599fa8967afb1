import { useEffect, useState } from 'preact/hooks'
import { hrefOf, routeOf, type Route } from './route.ts'

/** The route in the address bar. */
export function useRoute(): Route {
  const [hash, setHash] = useState(location.hash)
  useEffect(() => {
    const readHash = (): void => setHash(location.hash)
    addEventListener('hashchange', readHash)
    // The address may have changed between the first render and this effect.
    readHash()
    return () => removeEventListener('hashchange', readHash)
  }, [])
  return routeOf(hash)
}

/** Opens a route. `replace` adds no entry to the browser's history, so that Back does not undo each typed letter. */
export function navigate(route: Route, how: 'push' | 'replace' = 'push'): void {
  if (how === 'push') history.pushState(null, '', hrefOf(route))
  else history.replaceState(null, '', hrefOf(route))

  // The history API fires no event, and `useRoute` needs one.
  dispatchEvent(new HashChangeEvent('hashchange'))
}
