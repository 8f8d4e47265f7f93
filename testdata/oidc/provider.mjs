// An OpenID provider on the loopback port that is its argument. Its client "billing" gets tokens for the audience
// "kafka", and "other" for another one.
import { generateKeyPairSync } from 'node:crypto';
import Provider from 'oidc-provider';

const port = Number(process.argv[2]);
const key = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' });
const client = (id) => ({
  client_id: id, client_secret: 'secret', grant_types: ['client_credentials'], redirect_uris: [], response_types: [],
});

new Provider(`http://127.0.0.1:${port}`, {
  clients: [client('billing'), client('other')],
  jwks: { keys: [key] },
  features: {
    devInteractions: { enabled: false },
    clientCredentials: { enabled: true },
    resourceIndicators: {
      defaultResource: () => 'urn:kafka',
      getResourceServerInfo: (ctx, resource, { clientId }) => ({
        scope: '', audience: clientId === 'billing' ? 'kafka' : 'elsewhere', accessTokenFormat: 'jwt',
      }),
    },
  },
}).listen(port, '127.0.0.1', () => console.log('listening'));
