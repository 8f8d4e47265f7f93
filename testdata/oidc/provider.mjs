// An OpenID provider on the loopback port that is its argument. Its client "billing" gets tokens for the audience
// "kafka", and "other" for another one. Its client "console" logs in any name, and redirects to the second argument.
import { generateKeyPairSync } from 'node:crypto';
import { text } from 'node:stream/consumers';
import Provider from 'oidc-provider';

const port = Number(process.argv[2]);
const key = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' });
const client = (id) => ({
  client_id: id, client_secret: 'secret', grant_types: ['client_credentials'], redirect_uris: [], response_types: [],
});

const browserClient = {
  ...client('console'), grant_types: ['authorization_code', 'refresh_token'], response_types: ['code'],
  redirect_uris: [process.argv[3] ?? 'http://127.0.0.1/'],
};

const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [client('billing'), client('other'), browserClient],
  pkce: { required: () => true },
  issueRefreshToken: () => true,
  rotateRefreshToken: true,
  jwks: { keys: [key] },
  features: {
    devInteractions: { enabled: false },
    clientCredentials: { enabled: true },
    resourceIndicators: {
      defaultResource: () => 'urn:kafka',
      useGrantedResource: () => true,
      getResourceServerInfo: (ctx, resource, { clientId }) => ({
        scope: 'kafka', audience: clientId === 'other' ? 'elsewhere' : 'kafka', accessTokenFormat: 'jwt',
      }),
    },
  },
});

// The library's own login page loads fonts from the internet.
provider.use(async (ctx, next) => {
  if (!ctx.path.startsWith('/interaction/')) return next();
  if (ctx.method === 'GET') {
    ctx.body = '<form method="post"><input name="login"><button>Sign in</button></form>';
    return;
  }
  const accountId = new URLSearchParams(await text(ctx.req)).get('login');
  const grant = new provider.Grant({ accountId, clientId: 'console' });
  grant.addOIDCScope('openid');
  grant.addResourceScope('urn:kafka', 'kafka');
  const result = accountId ? { login: { accountId }, consent: { grantId: await grant.save() } } : { error: 'access_denied' };
  ctx.redirect(await provider.interactionResult(ctx.req, ctx.res, result));
});

provider.listen(port, '127.0.0.1', () => console.log('listening'));
