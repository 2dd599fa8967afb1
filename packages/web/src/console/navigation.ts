import { useEffect, useState } from 'preact/hooks'
import { hrefOf, routeOf, type Route } from './route.ts'

/** The route in the address bar. */
export function useRoute(): Route {
  const [hash, setHash] = useState(location.hash)
  useEffect(() => {
    const follow = (): void => setHash(location.hash)
    addEventListener('hashchange', follow)
    follow()
    return () => removeEventListener('hashchange', follow)
  }, [])
  return routeOf(hash)
}

/** Use `replace` for typing, so that the Back button does not undo each keystroke. */
export function navigate(route: Route, how: 'push' | 'replace' = 'push'): void {
  if (how === 'push') history.pushState(null, '', hrefOf(route))
  else history.replaceState(null, '', hrefOf(route))

  // The history API fires no event, and `useRoute` needs one.
  dispatchEvent(new HashChangeEvent('hashchange'))
}
