//! A broker behind a relay with the habits of a managed service: fewer APIs, and the cloud's logins.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::net::TcpStream;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

use bytes::Bytes;
use klog::base::{Cursor, ErrorCode};
use klog::wire::api_versions::ApiVersionsRequest;
use klog::wire::produce::ProduceRequest;
use klog::wire::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use klog::wire::sasl_handshake::SaslHandshakeRequest;
use klog::wire::{Encoder, Request, RequestHeader, decode_client_id, encode_response_header};
use tempfile::TempDir;

use super::cloud::{LIFETIME, credential_in};
use super::{listen, take};
use crate::raw::Raw;
use crate::raw::any_api::AnyApi;
use crate::server::Server;

pub struct Gateway {
    pub address: String,
    state: Arc<Mutex<GatewayState>>,
    _broker: (Server, TempDir),
}

#[derive(Clone, Default)]
pub struct Habits {
    /// The newest version by API key; -1 for an absent API.
    pub versions: BTreeMap<i16, i16>,
    /// An API key, and the error in all its responses.
    pub refused: Option<(i16, ErrorCode)>,
    /// A newer ApiVersions ends the connection.
    pub resets_above: Option<i16>,
    pub answers_without_acks: bool,
}

#[derive(Default)]
pub struct GatewayState {
    pub habits: Habits,
    /// The keys of the requests so far.
    pub asked: Vec<i16>,
    /// API keys, each with the error in its next response.
    pub next_errors: BTreeMap<i16, ErrorCode>,
    /// The answers to the next logins.
    pub login_errors: Vec<&'static str>,
    /// The end of each credential. Its time runs from its first use, so that a slow machine never
    /// presents a new credential too late.
    pub expiries: BTreeMap<String, Instant>,
    broker: String,
    apis: BTreeMap<i16, AnyApi>,
}

impl Gateway {
    pub fn start() -> Gateway {
        let state = Arc::<Mutex<GatewayState>>::default();
        let shared = state.clone();
        let address = listen(move |client| serve(&client, &shared));
        let data = TempDir::new().expect("a folder");
        let options = ["--advertise", &address, "--set", "group.initial.rebalance.delay.ms=0"];
        let server = Server::start_with(data.path(), &options);
        let apis = AnyApi::offered(&mut Raw::connect(&server.address));
        let apis = apis.into_iter().map(|(it, _)| (it.api.key, it)).collect();
        *state.lock().unwrap() =
            GatewayState { broker: server.address.clone(), apis, ..Default::default() };
        Gateway { address, state, _broker: (server, data) }
    }

    pub fn state(&self) -> MutexGuard<'_, GatewayState> {
        self.state.lock().unwrap()
    }
}

impl GatewayState {
    pub fn name_of(&self, key: i16) -> &'static str {
        self.apis[&key].api.name
    }

    /// The end of the session; `None` for a permanent credential.
    fn log_in(&mut self, mechanism: &str, message: &str) -> Result<Option<Instant>, String> {
        self.login_errors.pop().map_or(Ok(()), Err)?;
        let credential =
            credential_in(mechanism, message).ok_or(format!("Access denied: {message}"))?;
        let expires = credential.contains('/');
        let end = *self.expiries.entry(credential).or_insert(Instant::now() + LIFETIME);
        if expires && end < Instant::now() {
            Err("expired".into())
        } else {
            Ok(expires.then_some(end))
        }
    }
}

fn serve(client: &TcpStream, state: &Mutex<GatewayState>) -> io::Result<()> {
    let state = || state.lock().unwrap();
    let habits = state().habits.clone();
    let broker = &TcpStream::connect(&state().broker)?;
    broker.set_nodelay(true)?;
    let newest = |key| habits.versions.get(&key).copied().unwrap_or(i16::MAX);
    let (mut mechanism, mut session_end) = (String::new(), None);
    loop {
        let frame = receive(client)?;
        let mut input = Cursor::new(frame.clone());
        let header = RequestHeader::decode(&mut input).unwrap();
        let (key, version) = (header.api_key, header.api_version);
        let api = state().apis[&key];
        state().asked.push(key);
        decode_client_id(api.api.flexible(version), &mut input).unwrap();
        let body = input.rest().clone();
        let once = state().next_errors.remove_entry(&key);
        let forward = || send(broker, &frame).and_then(|()| receive(broker));
        let response = match api.api.name {
            "ApiVersions" if habits.resets_above.is_some_and(|it| version > it) => return Ok(()),
            "ApiVersions" => {
                let mut offer =
                    ApiVersionsRequest::decode_response(version, forward()?.slice(4..)).unwrap();
                offer.api_keys.retain_mut(|it| {
                    it.max_version = it.max_version.min(newest(it.api_key));
                    it.max_version >= it.min_version
                });
                encode::<ApiVersionsRequest>(header, &offer)
            }
            "SaslHandshake" => {
                mechanism = SaslHandshakeRequest::decode(version, body).unwrap().mechanism.into();
                encode::<SaslHandshakeRequest>(header, &Default::default())
            }
            "SaslAuthenticate" => {
                let message = SaslAuthenticateRequest::decode(version, body).unwrap().auth_bytes.0;
                let mut answer = SaslAuthenticateResponse::default();
                match state().log_in(&mechanism, &String::from_utf8_lossy(&message)) {
                    Ok(end) => session_end = end,
                    Err(reason) => {
                        answer.error_code = ErrorCode::SaslAuthenticationFailed.to_wire();
                        answer.error_message = Some(reason.into());
                    }
                }
                answer.session_lifetime_ms =
                    session_end.map_or(0, |end| (end - Instant::now()).as_millis() as i64 + 1);
                if mechanism == "AWS_MSK_IAM" {
                    answer.auth_bytes.0 = r#"{"version":"2020_10_22","request-id":"1"}"#.into();
                }
                encode::<SaslAuthenticateRequest>(header, &answer)
            }
            _ if version > newest(key) || session_end.is_some_and(|end| end < Instant::now()) => {
                return Ok(());
            }
            "Produce" if ProduceRequest::decode(version, body).unwrap().acks == 0 => {
                send(broker, &frame)?;
                if !habits.answers_without_acks {
                    continue;
                }
                encode::<ProduceRequest>(header, &Default::default())
            }
            _ => match once.or(habits.refused) {
                Some((refused, code)) if refused == key => {
                    api.with_error(version, forward()?, code)
                }
                _ => forward()?,
            },
        };
        send(client, &response)?;
    }
}

fn encode<R: Request>(header: RequestHeader, response: &R::Response) -> Bytes {
    let mut out = Encoder::with_capacity(256);
    encode_response_header(R::API, header.api_version, header.correlation_id, &mut out);
    R::encode_response(response, header.api_version, &mut out).unwrap();
    out.into_bytes().unwrap()
}

fn receive(stream: &TcpStream) -> io::Result<Bytes> {
    let length = u32::from_be_bytes(take(stream, 4)?.try_into().unwrap());
    take(stream, length as usize).map(Bytes::from)
}

fn send(mut stream: &TcpStream, frame: &[u8]) -> io::Result<()> {
    stream.write_all(&[&(frame.len() as u32).to_be_bytes(), frame].concat())
}
